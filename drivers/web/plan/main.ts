// The page of `nemuri plan --report`. tools/cli/plan/files.cpp has its data, with all sentences.

import { Chart, type Row } from "../shared/chart";
import { byId, type Content, element, pageData, patch } from "../shared/dom";
import { count, duration, gib, kHourMs, number, withUnit } from "../shared/format";
import { type Column, table } from "../shared/table";

interface Host {
  name: string;
  cores: number;
  memory_kib: number;
  idle_mw: number;
  full_mw: number;
  guesses_watts: boolean;
  vms_now: number;
  vms: number;
  memory_of_vms_kib: number;
  sleeps: boolean;
}

interface Plan {
  warnings: string[];
  replies: string[];
  summary: [hosts: string, saving: string, evidence: string];
  hosts: Host[];
  obstacles: { text: string }[];
  survival: string;
  fatal_losses: { text: string }[];
  assumptions: string[];
  version: string;
  date: string;
  step_ms: number;
  loads_mcores: number[];
}

const plan = pageData<Plan>();

/** Shows what stands in backticks as code. */
function withCode(text: string): Content {
  return text.split("`").map((part, place) => (place % 2 === 1 ? element("code", {}, part) : part));
}

function paragraph(text: string, attributes: Record<string, string> = {}): HTMLElement {
  return element("p", attributes, withCode(text));
}

function list(texts: string[]): Content {
  const items = texts.map((text) => element("li", {}, withCode(text)));
  return items.length > 0 && element("ul", {}, items);
}

function section(id: string, title: string, ...content: Content[]): HTMLElement {
  return element("section", { id }, element("h2", {}, title), content);
}

function future(host: Host): string {
  if (host.sleeps) return "sleeps";
  if (host.vms === 0) return "awake, without VMs";
  return `${count(host.vms, "VM")} with ${withUnit(gib(host.memory_of_vms_kib), "GiB")}`;
}

function hosts(): HTMLElement {
  const power = (host: Host) =>
    `${host.guesses_watts ? "~" : ""}${number(host.idle_mw / 1000)}\u2013${number(host.full_mw / 1000)}`;
  const columns: Column<Host>[] = [
    { title: "Host", cell: (host) => host.name },
    { title: "Cores", isNumber: true, isMinor: true, cell: (host) => number(host.cores) },
    { title: "GiB", isNumber: true, isMinor: true, cell: (host) => gib(host.memory_kib) },
    { title: "Watts", isNumber: true, cell: power },
    { title: "VMs now", isNumber: true, cell: (host) => number(host.vms_now) },
    { title: "With nemuri", cell: future },
  ];
  return section("hosts", `The ${count(plan.hosts.length, "host")}`, table("Hosts", columns, plan.hosts));
}

/** A file of loads may have no dates, so the axis has the hours from the beginning. */
function loads(): Content {
  const values = plan.loads_mcores.map((mcores) => mcores / 1000);
  if (values.length * plan.step_ms < kHourMs) return undefined;
  const rows = values.map((cores, place): Row => [(place * plan.step_ms) / kHourMs, cores]);
  const look = { color: "var(--used)", width: 2 };
  const chart = Chart.of({
    revision: "",
    title: "cores that all VMs use",
    height: 150,
    rows,
    looks: [look],
    readings: [{ label: "cores in use", look, text: (row) => number(values[row] ?? 0, 1) }],
    heading: (row) => `after ${duration(row * plan.step_ms)}`,
    options: { includeZero: true, axes: { x: { axisLabelFormatter: (hours) => withUnit(String(hours), "h") } } },
  });
  return section("loads", "The cores that all VMs have used", chart);
}

const [needed, saving, evidence] = plan.summary;
const obstacles = list(plan.obstacles.map((one) => one.text));
patch(byId("report"), [
  element("h1", {}, `What nemuri would save, as of ${plan.date}`),
  plan.warnings.map((text) => paragraph(text, { class: "warning" })),
  element(
    "div",
    { id: "lead" },
    plan.replies.map((text) => paragraph(text)),
    paragraph(saving, { id: "headline" }),
    paragraph(needed),
    paragraph(evidence),
  ),
  obstacles && section("obstacles", "What stands in the way of a larger saving", obstacles),
  hosts(),
  section("survival", "If a host fails", paragraph(plan.survival), list(plan.fatal_losses.map((one) => one.text))),
  loads(),
  section("assumptions", "What this assumes", list(plan.assumptions)),
  element("section", { class: "note" }, paragraph(`This is a simulation, made by nemuri ${plan.version}.`)),
]);
