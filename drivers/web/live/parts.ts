// What several views of the live page share.

import { type Content, element } from "../shared/dom";
import { duration, kDayMs, kHourMs, kMinuteMs, kSecondMs } from "../shared/format";
import { type Address, hostAddress, vmAddress } from "./address";
import type { Actor, ExplanationLine, Host, Pool, Vm } from "./answers";
import type { Details } from "./details";

/** All that a view is drawn from. */
export interface Context {
  pool: Pool;
  address: Address;
  details: Details;
}

export interface View {
  title: string;
  content: Content;
}

// ---- names and texts

/** Quotes an unusual name as as_name() does, so that nobody takes it for nemuri's own text. */
export function asName(name: string): string {
  return /^[!#-_a-~]+$/.test(name) ? name : `"${name.replaceAll('"', "'")}"`;
}

export function vmLink(vm: { id: string; name: string }): HTMLElement {
  return element("a", { href: vmAddress(vm.id) }, asName(vm.name));
}

export function hostLink(name: string): HTMLElement {
  return element("a", { href: hostAddress(name) }, name);
}

export function subjectLink(subject: { actor: Actor; id: string; name: string }): Content {
  if (subject.actor === "vm") return vmLink(subject);
  return subject.actor === "host" ? hostLink(subject.id) : "The pool";
}

// A command stands in backticks, or ends a text that calls for an operator. A text from outside stands
// in double quotes, and must not pass for a command of nemuri.
const kQuotedOrCode = /("[^"]*"|`[^`]+`|(?<=NEEDS OPERATOR: )nemuri [^;,"`]+$)/;

/** The text in parts. Every second one is quoted or code. */
function partsOf(text: string): { text: string; command?: string }[] {
  return text.split(kQuotedOrCode).map((part, place) => {
    const command = /^`?((nemuri|virsh|systemctl|journalctl) [^`]*)`?$/.exec(part)?.[1];
    return { text: part, command: place % 2 === 1 ? command : undefined };
  });
}

export function hasCommand(text: string): boolean {
  return partsOf(text).some((part) => part.command);
}

/** Marks the commands in a text of the controller. */
export function withCommands(text: string): Content {
  return partsOf(text).map((part) => (part.command ? element("code", { class: "command" }, part.command) : part.text));
}

// ---- states. Each has a sign and a word, so that no colour is needed to tell them apart.

type Tone = "fine" | "quiet" | "changing" | "trouble";
export interface Status {
  tone: Tone;
  sign: string;
  word: string;
}

const status = (tone: Tone, sign: string, word: string): Status => ({ tone, sign, word });

const kVmStates: Record<string, Status> = {
  unknown: status("fine", "●", "running"),
  running: status("fine", "●", "running"),
  unmanaged: status("fine", "●", "running, not movable"),
  pending: status("changing", "→", "waits for a ticket"),
  waiting: status("changing", "→", "waits to move"),
  moving: status("changing", "→", "moving"),
  paused: status("quiet", "‖", "paused"),
  shut_off: status("quiet", "○", "shut off"),
  stranded: status("trouble", "✕", "stranded"),
  incomplete: status("trouble", "✕", "incomplete"),
  unreachable: status("trouble", "?", "unreachable"),
  stopped: status("trouble", "✕", "stopped"),
};

const kHostStates: Record<string, Status> = {
  awake: status("fine", "●", "awake"),
  suspending: status("changing", "↓", "falling asleep"),
  asleep: status("quiet", "☾", "asleep"),
  waking: status("changing", "↑", "waking"),
  unreachable: status("trouble", "?", "does not answer"),
  faulty: status("trouble", "✕", "faulty"),
  switched_off: status("trouble", "✕", "lost its power"),
};

export function words(state: string): string {
  return state.replaceAll("_", " ");
}

export function vmStatus(vm: Vm): Status {
  return kVmStates[vm.state] ?? status("fine", "●", words(vm.state));
}

export function isOff(vm: Vm): boolean {
  return ["shut_off", "stopped", "incomplete"].includes(vm.state);
}

/** The share of its vCPUs from which a VM is called busy. */
const kBusyShare = 0.5;

/** What is worth saying about a VM besides its name. Empty: it runs quietly. */
export function remarkOn(vm: Vm): string {
  const { tone, word } = vmStatus(vm);
  if (tone === "changing" && vm.target) return `→ ${vm.target}`;
  if (tone !== "fine") return word;
  if (vm.wait) return "lacks CPU";
  const isBusy = vm.cpu !== undefined && vm.cpu >= kBusyShare * 1000 * (vm.vcpus ?? 1);
  return isBusy ? "busy" : "";
}

export function hostStateStatus(state: string): Status {
  return kHostStates[state] ?? status("fine", "●", words(state));
}

/** A host may be off for a good reason, and that is no trouble. */
export function hostStatus(host: Host, pool: Pool): Status {
  const known = hostStateStatus(host.state);
  if (host.maintenance)
    return status("quiet", "⚒", `in maintenance, ${known.tone === "trouble" ? "not awake" : known.word}`);
  if (host.state !== "switched_off") return known;
  const hasAlert = pool.alerts.some((alert) => alert.actor === "host" && alert.id === host.name);
  return hasAlert ? known : status("quiet", "○", "off, not by nemuri");
}

export function badge({ tone, sign, word }: Status): HTMLElement {
  return element("span", { class: `badge ${tone}` }, element("span", { "aria-hidden": "true" }, sign), "\u00a0", word);
}

// ---- cards

export function card(title: string, ...content: Content[]): HTMLElement {
  return element("section", { class: "card", "data-key": title }, element("h2", {}, title), content);
}

export function note(...content: Content[]): HTMLElement {
  return element("p", { class: "note" }, content);
}

/** The lines of `nemuri explain`. `link` may turn what a line is about into a link. */
export function explanation(lines: ExplanationLine[], link: (about: string) => Content): HTMLElement {
  const rows = lines.map(({ about, why, clears_in_ms = 0 }) => [
    element("dt", {}, link(about) ?? asName(about)),
    element("dd", {}, withCommands(why), clears_in_ms > 0 && ` (${duration(clears_in_ms)} to go)`),
  ]);
  return element("dl", { class: "facts" }, rows);
}

// ---- periods

export interface Period {
  /** In addresses and on the switch. */
  name: string;
  length: number;
  /** Follows "the last". */
  words: string;
  /** For `--since`. */
  option: string;
}

const kDay: Period = { name: "day", length: kDayMs, words: "24 hours", option: "24h" };
export const kPeriods: Period[] = [
  { name: "hour", length: kHourMs, words: "hour", option: "1h" },
  kDay,
  { name: "week", length: 7 * kDayMs, words: "7 days", option: "7d" },
  { name: "month", length: 30 * kDayMs, words: "30 days", option: "30d" },
];
/** The load of a VM and the lines of the tail reach back a week. */
export const kPeriodsOfOne = kPeriods.slice(0, 3);

export function chosenPeriod(address: Address, periods: Period[]): Period {
  return periods.find((period) => period.name === address.get("period")) ?? kDay;
}

export function periodSwitch(address: Address, periods: Period[]): HTMLElement {
  const chosen = chosenPeriod(address, periods);
  const links = periods.map(({ name }) =>
    element("a", { href: address.with({ period: name }), "aria-current": name === chosen.name && "true" }, name),
  );
  return element("nav", { class: "switch", "aria-label": "Period" }, links);
}

/** Changes a moment after the controller has written the energy of a minute. */
export function minuteRevision(pool: Pool): number {
  const writtenAfter = 3 * kSecondMs;
  return Math.floor((pool.wall_ms - writtenAfter) / kMinuteMs);
}

/** The part of the period from the first figure on, but at least some minutes. */
export function shownRange(period: Period, now: number, firstFigure: number) {
  const shortest = 2 * kMinuteMs;
  return { from: Math.max(now - period.length, Math.min(firstFigure, now - shortest)), until: now };
}
