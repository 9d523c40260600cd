// The view of one VM: its present, why it stays, and its past.

import { type Content, element } from "../shared/dom";
import { cores, count, gib, kSecondMs, moment, number } from "../shared/format";
import { type Series, type Span, seriesChart } from "../shared/series";
import { tiles } from "../shared/table";
import { activityList } from "./activities";
import type { Explanation, Load, Past, Pool, Vm } from "./answers";
import {
  asName,
  badge,
  type Context,
  card,
  chosenPeriod,
  explanation,
  hostLink,
  kPeriodsOfOne,
  note,
  type Period,
  periodSwitch,
  shownRange,
  type View,
  vmStatus,
  withCommands,
} from "./parts";
import { timeline } from "./timeline";

/** The controller adds to a VM's load so often. */
const kSlotMs = 30 * kSecondMs;
/** So many lines about other hosts are shown without a click. */
const kHostsShown = 12;

// A VM's load is not known for some seconds after it has moved, and while its host is silent.
function figures({ cpu, wait, vcpus, kib }: Vm): Content {
  const known = (text: string) => (cpu === undefined ? "–" : text);
  return tiles([
    vcpus !== undefined && {
      title: "Cores used",
      value: known(cores(cpu ?? 0)),
      notes: [`of ${count(vcpus, "vCPU")}`],
    },
    vcpus !== undefined && { title: "Cores lacking", value: known(wait ? cores(wait) : "none") },
    kib > 0 && { title: "Memory", value: `${gib(kib)} GiB` },
  ]);
}

function loadChart(past: Past, period: Period): Content {
  type Measured = Load & Span;
  const spans = (past.vm?.loads ?? [])
    .filter((load) => load.ago_ms - load.length_ms < period.length)
    .map((load) => ({ ...load, from: past.wall_ms - load.ago_ms, until: past.wall_ms - load.ago_ms + load.length_ms }));
  const range = shownRange(period, past.wall_ms, spans[0]?.from ?? past.wall_ms);
  const places = timeline(past.stays, range, (host) => ["on ", hostLink(host)]);
  if (spans.length === 0) return [note("nemuri has recorded no load of this VM in this time."), places];

  const series: Series<Measured>[] = [
    {
      label: "waited for",
      look: { color: "var(--busy)", width: 2, dash: [2, 2] },
      value: (load) => load.cpu_wait_mcores,
    },
    { label: "cores wanted", look: { color: "var(--used)", width: 1.5 }, fill: 0.25, value: (load) => load.cpu_mcores },
  ];
  const threshold = past.vm?.threshold_mcores;
  if (threshold !== undefined) {
    series.push({
      label: "return threshold",
      look: { color: "var(--soft)", width: 1, dash: [8, 4] },
      value: () => threshold,
    });
  }
  const revision = `${period.name} ${past.wall_ms}`;
  const text = (mcores: number) => number(mcores / 1000, 2);
  const hasHalfHours = spans.some((span) => span.length_ms > kSlotMs);
  return [
    seriesChart({ revision, title: "load of the VM", height: 200, range, spans, series, text, leastTop: 100 }),
    places,
    hasHalfHours &&
      note("Before the last three hours, each half hour shows its busiest five minutes and its worst wait."),
  ];
}

function reasons({ lines, rules }: Explanation, pool: Pool, vm: Vm): Content {
  const hosts = new Set(pool.hosts.map((host) => host.name));
  const link = (about: string) => (hosts.has(about) ? hostLink(about) : undefined);
  const runs = vm.vcpus !== undefined;
  const ofHosts = runs ? lines.filter((line) => hosts.has(line.about)) : [];
  const rest = ofHosts.slice(kHostsShown);
  return [
    card(
      runs && !vm.target ? "Why it stays" : "Now",
      explanation(
        lines.filter((line) => !ofHosts.includes(line)),
        link,
      ),
    ),
    rules && card("Hold, return threshold and ticket", explanation(rules, link)),
    ofHosts.length > 0 &&
      card(
        "Where it could run",
        explanation(ofHosts.slice(0, kHostsShown), link),
        rest.length > 0 &&
          element("details", {}, element("summary", {}, `${rest.length} more`), explanation(rest, link)),
      ),
  ];
}

function place(vm: Vm, past: Past | undefined): Content {
  const stay = past && past.stays.length > 1 ? past.stays.at(-1) : undefined;
  return [
    " on ",
    hostLink(vm.host),
    stay?.where === vm.host && `, where it came at ${moment(stay.from_ms)}`,
    vm.target && [" → ", hostLink(vm.target)],
    vm.note && [": ", withCommands(vm.note)],
  ];
}

export function vmView({ pool, address, details }: Context): View {
  const vm = pool.vms.find((one) => one.id === address.name) ?? pool.vms.find((one) => one.name === address.name);
  if (!vm) {
    const content = [
      element("h1", {}, "No such VM"),
      note("This VM is not in the pool, or its host has not reported it yet."),
    ];
    return { title: "No such VM", content };
  }
  const period = chosenPeriod(address, kPeriodsOfOne);
  const explained = details.get<Explanation>(`explain/${vm.id}`, pool.wall_ms);
  const past = details.get<Past>(`past/${vm.id}`, `${vm.state} ${vm.host} ${Math.floor(pool.wall_ms / kSlotMs)}`);
  const activities = past?.activities.filter((one) => one.at_ms >= past.wall_ms - period.length);
  const content = [
    element("h1", {}, asName(vm.name)),
    element("p", { id: "present" }, badge(vmStatus(vm)), place(vm, past)),
    element(
      "div",
      { class: "columns" },
      element(
        "div",
        { class: "stack" },
        figures(vm),
        card("Load, and where it ran", periodSwitch(address, kPeriodsOfOne), past && loadChart(past, period)),
        card("Its moves and other events", activities && activityList(activities, 10, pool)),
      ),
      element("div", { class: "stack" }, explained && reasons(explained, pool, vm), note(`UUID ${vm.id}`)),
    ),
  ];
  return { title: asName(vm.name), content };
}
