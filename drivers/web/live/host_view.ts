// The view of one host: its present, why it is awake, its VMs, and its past.

import { type Content, element } from "../shared/dom";
import { type EnergyView, powerChart, spansOf } from "../shared/energy";
import { cores, duration, gib, kSecondMs, number, percent } from "../shared/format";
import { seriesChart } from "../shared/series";
import { tiles } from "../shared/table";
import { activityList } from "./activities";
import type { Explanation, Host, Past, Pool } from "./answers";
import { vmTable } from "./lists";
import { powerText } from "./overview";
import {
  badge,
  type Context,
  card,
  chosenPeriod,
  explanation,
  hostStateStatus,
  hostStatus,
  kPeriodsOfOne,
  minuteRevision,
  note,
  type Period,
  periodSwitch,
  shownRange,
  type View,
  vmLink,
  withCommands,
} from "./parts";
import { timeline } from "./timeline";

/** The controller searches a week of the tail for a host's past, so the page asks seldom. */
const kPastLastsMs = 30 * kSecondMs;

function figures(host: Host, pool: Pool): Content {
  const basis = host.metered ? "measured" : "estimated";
  const { cpu, capacity, given_kib, needed_kib, limit_kib } = host;
  return tiles([
    cpu !== undefined && {
      title: "CPU",
      value: percent(cpu, capacity),
      notes: [`${cores(cpu)} of ${number(capacity / 1000)} cores`],
    },
    limit_kib > 0 && {
      title: "Memory of its VMs",
      value: `${gib(given_kib)} GiB`,
      notes: [`of ${gib(limit_kib)} GiB`, needed_kib < given_kib && `their guests need ${gib(needed_kib)} GiB`],
    },
    host.mw !== undefined && {
      title: "Power",
      value: powerText(host),
      notes: [pool.simulated ? "simulated" : basis],
    },
  ]);
}

function charts(host: Host, period: Period, view: EnergyView, past: Past | undefined): Content {
  const spans = spansOf(view.real);
  const range = shownRange(period, view.until_ms, spans[0]?.from ?? view.until_ms);
  const states = past && timeline(past.stays, range, (state) => badge(hostStateStatus(state)));
  if (spans.length === 0) return [note("nemuri has recorded no load of this host in this time."), states];
  const revision = `${period.name} ${view.until_ms}`;
  const load = seriesChart({
    revision,
    title: "load of the host",
    height: 180,
    range,
    spans,
    series: [
      {
        label: "its VMs waited for",
        look: { color: "var(--busy)", width: 2, dash: [2, 2] },
        value: (span) => span.wait_mcores,
      },
      {
        label: "cores used",
        look: { color: "var(--used)", width: 1.5 },
        fill: 0.25,
        value: (span) => (span.busy_hosts_milli * host.capacity) / 1000,
      },
    ],
    text: (mcores) => number(mcores / 1000, 1),
    leastTop: host.capacity,
  });
  return [load, states, powerChart({ revision, height: 130, range, spans, isDryRun: false })];
}

function reasons({ lines, rules }: Explanation, pool: Pool, host: Host): Content {
  const concerned = pool.vms.filter((vm) => vm.host === host.name || vm.target === host.name);
  const link = (about: string) => {
    const vm = concerned.find((one) => one.name === about);
    return vm && vmLink(vm);
  };
  return [
    rules && card("Its admission tickets", explanation(rules, link)),
    card(host.state === "awake" ? "Why it is awake" : "Now", explanation(lines, link)),
  ];
}

function present(host: Host, pool: Pool): HTMLElement {
  const isOff = host.state === "asleep" && host.powers_off;
  return element(
    "p",
    { id: "present" },
    badge(hostStatus(host, pool)),
    ` for ${duration(host.for_ms)}`,
    isOff && "; nemuri has switched it off",
    pool.would_sleep.includes(host.name) && "; it would sleep if this were no dry run",
    host.note && ["; ", withCommands(host.note)],
  );
}

export function hostView({ pool, address, details }: Context): View {
  const host = pool.hosts.find((one) => one.name === address.name);
  if (!host)
    return {
      title: "No such host",
      content: [element("h1", {}, "No such host"), note("This host is not in the pool.")],
    };
  const period = chosenPeriod(address, kPeriodsOfOne);
  const name = encodeURIComponent(host.name);
  const vms = pool.vms.filter((vm) => vm.host === host.name);
  const explained = details.get<Explanation>(`explain/${name}`, pool.wall_ms);
  const past = details.get<Past>(`past/${name}`, `${host.state} ${Math.floor(pool.wall_ms / kPastLastsMs)}`);
  const energy = details.get<EnergyView>(`energy/${period.name}/${name}`, minuteRevision(pool));
  const activities = past?.activities.filter((one) => one.at_ms >= past.wall_ms - period.length);
  const content = [
    element("h1", {}, host.name),
    present(host, pool),
    element(
      "div",
      { class: "columns" },
      element(
        "div",
        { class: "stack" },
        figures(host, pool),
        card(
          "Load, state and power",
          periodSwitch(address, kPeriodsOfOne),
          energy && charts(host, period, energy, past),
        ),
        vms.length > 0 && card("Its VMs", vmTable(address, vms)),
      ),
      element(
        "div",
        { class: "stack" },
        explained && reasons(explained, pool, host),
        card("Its moves and other events", activities && activityList(activities, 8, pool)),
      ),
    ),
  ];
  return { title: host.name, content };
}
