// The first view: the main figures, a card for each host, the power, and what nemuri did.

import { type Content, element } from "../shared/dom";
import { costTexts, savedJoules } from "../shared/energy";
import { count, duration, energy, gib, number, percent, watts, withUnit } from "../shared/format";
import { tiles } from "../shared/table";
import { activityList } from "./activities";
import { hostAddress, vmAddress } from "./address";
import type { Host, Past, Pool, Vm } from "./answers";
import { shortener } from "./names";
import {
  asName,
  badge,
  type Context,
  card,
  chosenPeriod,
  hostStatus,
  isOff,
  kPeriods,
  note,
  remarkOn,
  type View,
  vmStatus,
  withCommands,
} from "./parts";
import { chosenFigures, limitsCard, powerCard } from "./power";

/** In a larger pool, a host's card is small, and names only the VMs that move or are in trouble. */
const kManyHosts = 24;
const kVmsOnCard = 24;
const kVmsOnSmallCard = 3;

export function powerText(host: Host): string {
  return host.mw === undefined ? "" : `${host.metered ? "" : "~"}${watts(host.mw / 1000)}`;
}

/** Such as "25 VMs, 2 off, 1 moving". */
function vmCounts(vms: Vm[]): string {
  const some = (those: Vm[], word: string) => (those.length > 0 ? [withUnit(number(those.length), word)] : []);
  const moving = vms.filter((vm) => vm.state === "moving");
  return [count(vms.length, "VM"), ...some(vms.filter(isOff), "off"), ...some(moving, "moving")].join(", ");
}

function figures(context: Context): HTMLElement {
  const { pool, address } = context;
  const asleep = pool.dry_run ? pool.would_sleep : pool.hosts.filter((host) => host.state === "asleep");
  const estimated = pool.hosts.filter((host) => host.mw !== undefined && !host.metered).length;
  const switches = pool.hosts.reduce((rest, host) => rest - (host.mw ?? 0), pool.used_mw);
  const [sums] = chosenFigures(context);
  const costs = sums && savedJoules(sums) > 0 ? costTexts(sums.saved) : [];
  return tiles([
    {
      title: pool.dry_run ? "Hosts that would sleep" : "Hosts asleep",
      value: `${asleep.length} of ${pool.hosts.length}`,
      notes: [vmCounts(pool.vms)],
    },
    {
      title: "Power now",
      value: pool.all_awake_mw > 0 ? watts(pool.used_mw / 1000) : "–",
      notes: [
        pool.all_awake_mw > pool.used_mw && `instead of ${watts(pool.all_awake_mw / 1000)}`,
        switches > 0 && `with ${watts(switches / 1000)} of switches`,
        estimated > 0 && `estimated (~) for ${count(estimated, "host")}`,
      ],
    },
    {
      title: `${pool.dry_run ? "Would have saved" : "Saved"}, last ${chosenPeriod(address, kPeriods).words}`,
      value: sums ? energy(savedJoules(sums), sums.all_awake_j) : "–",
      notes: sums && [[percent(savedJoules(sums), sums.all_awake_j), ...costs].join(", ")],
    },
  ]);
}

function gauge(label: string, part: number, whole: number, text: string): Content {
  const width = `width: ${Math.round(Math.min(100, (100 * part) / whole))}%`;
  return [
    element("span", {}, label),
    element("span", { class: "bar" }, element("i", { style: width })),
    element("span", { class: "number" }, text),
  ];
}

function gauges(host: Host, isSmall: boolean): Content {
  if (host.cpu === undefined) return undefined;
  const memory = isSmall
    ? percent(host.given_kib, host.limit_kib)
    : `${gib(host.given_kib)} of ${gib(host.limit_kib)} GiB`;
  return element(
    "div",
    { class: "gauges note" },
    gauge("CPU", host.cpu, host.capacity, percent(host.cpu, host.capacity)),
    gauge("RAM", host.given_kib, host.limit_kib, memory),
  );
}

function chip(vm: Vm): HTMLElement {
  const remark = remarkOn(vm);
  const { tone } = vmStatus(vm);
  const kind = tone === "fine" && remark ? "busy" : tone;
  return element(
    "a",
    { class: `chip ${kind}`, href: vmAddress(vm.id), "data-key": vm.id },
    asName(vm.name),
    remark && element("small", {}, ` ${remark}`),
  );
}

const byName = new Intl.Collator("en", { numeric: true });

// If the card has no room for all VMs, it has those that need attention.
function chips(host: Host, vms: Vm[], isSmall: boolean): Content {
  const urgency = (vm: Vm) => ["quiet", "fine", "changing", "trouble"].indexOf(vmStatus(vm).tone);
  const candidates = isSmall ? vms.filter((vm) => urgency(vm) >= 2) : vms;
  const shown = candidates
    .toSorted((one, other) => urgency(other) - urgency(one))
    .slice(0, isSmall ? kVmsOnSmallCard : kVmsOnCard)
    .sort((one, other) => byName.compare(one.name, other.name));
  const more = candidates.length - shown.length;
  return element(
    "p",
    { class: "chips" },
    shown.map(chip),
    more > 0 && element("a", { class: "chip more", href: hostAddress(host.name) }, `${more} more`),
  );
}

function hostCards(pool: Pool): HTMLElement {
  const isSmall = pool.hosts.length > kManyHosts;
  const vmsOn = Map.groupBy(pool.vms, (vm) => vm.host);
  const shorten = shortener(pool.hosts.map((host) => host.name));
  const cards = pool.hosts.map((host) => {
    const status = hostStatus(host, pool);
    const vms = vmsOn.get(host.name) ?? [];
    const running = vms.filter((vm) => !isOff(vm)).length;
    const wouldSleep = pool.dry_run && pool.would_sleep.includes(host.name);
    const isAsleep = host.state === "asleep" && !host.maintenance;
    return element(
      "li",
      {
        class: `card host ${isAsleep ? "asleep" : status.tone}${wouldSleep ? " would-sleep" : ""}`,
        "data-key": host.name,
      },
      element(
        "div",
        { class: "heading" },
        element("h3", {}, element("a", { href: hostAddress(host.name) }, shorten(host.name))),
        element("span", { class: "note" }, powerText(host)),
      ),
      note(badge(status), isSmall ? running > 0 && `, ${count(running, "VM")}` : ` for ${duration(host.for_ms)}`),
      wouldSleep && note(badge({ tone: "changing", sign: "☾", word: "would sleep" })),
      gauges(host, isSmall),
      chips(host, vms, isSmall),
      !isSmall && host.note && note(withCommands(host.note)),
    );
  });
  return element("ul", { id: "hosts", class: isSmall ? "small" : undefined }, cards);
}

function hosts(pool: Pool): Content {
  if (pool.hosts.length > 0) return [element("h2", { class: "unseen" }, "Hosts"), hostCards(pool)];
  const advice = "Type `nemuri host add NAME` on the controller. It prints the line that joins this host.";
  return card("This pool has no hosts yet", element("p", {}, withCommands(advice)));
}

export function overview(context: Context): View {
  const { pool, details } = context;
  const past = details.get<Past>("past", pool.tail_size);
  const notes = pool.notes.map((text) => element("li", {}, withCommands(text)));
  const content = [
    element("h1", { class: "unseen" }, "Overview"),
    element(
      "div",
      { class: "columns" },
      element("div", { class: "stack" }, figures(context), hosts(pool)),
      element(
        "div",
        { class: "stack" },
        notes.length > 0 && card("Notes", element("ul", {}, notes)),
        pool.savings?.projection_text &&
          card("A year with nemuri", element("p", {}, withCommands(pool.savings.projection_text))),
        powerCard(context),
        pool.savings && limitsCard(pool.savings),
        card("What nemuri did, and why", past && activityList(past.activities, 8, pool)),
      ),
    ),
  ];
  return { title: "", content };
}
