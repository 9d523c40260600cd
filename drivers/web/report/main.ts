// The page of `nemuri report`, for people who pay the bill. tools/cli/report_command.cpp has its data.

import { byId, type Content, element, pageData, patch, svg } from "../shared/dom";
import {
  allAwakeParts,
  basisText,
  costTexts,
  type EnergyFigures,
  type EnergySums,
  type EnergyView,
  kCauses,
  movesText,
  powerChart,
  savedJoules,
  savingText,
  spansOf,
} from "../shared/energy";
import { count, duration, energy, kMinuteMs, number, percent, withUnit } from "../shared/format";
import { seriesChart } from "../shared/series";
import { type Column, table, tiles } from "../shared/table";

interface Report extends EnergyView {
  pool: string;
  version: string;
  simulated: boolean;
  month?: string;
  month_goes_on: boolean;
  from_text: string;
  until_text: string;
  price: string;
  co2_g_per_kwh: number;
}

const report = pageData<Report>();

// If nemuri made a dry run for most of the period, the report is about what it would have saved.
const dryRun = report.dry_run;
const figures = dryRun && 2 * dryRun.recorded_ms > report.real.recorded_ms ? dryRun : report.real;
const isDryRun = figures === dryRun;

const spans = spansOf(figures);
const range = {
  from: spans[0]?.from ?? report.from_ms,
  until: Math.min(spans.at(-1)?.until ?? Infinity, report.until_ms),
};
const hostCount = Object.keys(figures.hosts).length;

function periodText(): string {
  if (report.month) return `In ${report.month}${report.month_goes_on ? " so far" : ""}`;
  return `From ${report.from_text} to ${report.until_text}`;
}

function headline(): string {
  const used = energy(figures.used_j, figures.all_awake_j);
  const [allAwake] = allAwakeParts(figures);
  const begin = `${periodText()}, the ${report.simulated ? "simulated " : ""}pool ${isDryRun ? "would have used" : "used"} ${used}`;
  if (figures.asleep_ms === 0 && savedJoules(figures) <= 0) {
    return `${begin}. No host ${isDryRun ? "could sleep" : "slept"}, so that saved nothing.`;
  }
  if (savedJoules(figures) < 0) return `${begin} instead of ${allAwake}. That is ${savingText(figures)} more.`;
  return `${begin} instead of ${allAwake}. That ${isDryRun ? "would have saved" : "saved"} ${savingText(figures)}.`;
}

function kindAndBasis(): [kind: string, text: string] {
  if (report.simulated)
    return [isDryRun ? "Simulated dry run" : "Simulation", "No host or VM was real, and nothing was measured."];
  if (isDryRun) return ["Dry run", "nemuri moved nothing. It simulated what it would have done with the real load."];
  if (figures.metered_ms === 0) return ["Estimated", basisText(figures)];
  return [figures.metered_ms > 0.995 * figures.covered_ms ? "Measured" : "Partly measured", basisText(figures)];
}

/** The other part of a period that had both a dry run and real work. */
function otherPart(): string {
  if (isDryRun) {
    const { real } = report;
    const hasSaved = real.asleep_ms > 0 && savedJoules(real) > 0;
    const saved = hasSaved ? `, and saved ${savingText(real)} while nemuri acted` : "";
    const used = Object.values(real.hosts).reduce((sum, host) => sum + host.used_j, 0); // a dry run has no switches
    return `The hosts really used ${energy(used)} in ${duration(real.recorded_ms)}${saved}.`;
  }
  if (!dryRun || savedJoules(dryRun) <= 0) return "";
  return `For ${duration(dryRun.recorded_ms)}, nemuri only made a dry run. Acting would have saved another ${energy(savedJoules(dryRun))}.`;
}

function coverage(): string {
  const length = report.until_ms - report.from_ms;
  const missing = length - figures.recorded_ms;
  if (missing < Math.max(length / 100, 2 * kMinuteMs)) return "";
  return `The figures cover ${duration(figures.recorded_ms)}, which is ${percent(figures.recorded_ms, length)} of this time. The rest is left out.`;
}

function basis(): HTMLElement {
  const [kind, text] = kindAndBasis();
  const comparison = "The comparison is the same work with all hosts awake, and is calculated.";
  const damage =
    report.damaged_lines > 0 && `${count(report.damaged_lines, "damaged line")} of the records could not be read.`;
  const sentences = [text, comparison, otherPart(), coverage(), damage].filter(Boolean);
  return element("p", { id: "basis" }, element("strong", {}, kind), " ", sentences.join(" "));
}

function keyFigures(): HTMLElement {
  return tiles([
    {
      title: isDryRun ? "Would have saved" : "Saved",
      value: energy(savedJoules(figures), figures.all_awake_j),
      notes: savedJoules(figures) > 0 ? costTexts(figures.saved) : [],
    },
    {
      title: isDryRun ? "Would have used" : "Used",
      value: energy(figures.used_j, figures.all_awake_j),
      notes: [costTexts(figures.spent).join(", "), `${withUnit(...allAwakeParts(figures))} with all hosts awake`],
    },
    {
      title: "Hosts asleep",
      value: `${number(figures.asleep_ms / figures.recorded_ms, 1)} of ${hostCount}`,
      notes: ["on average"],
    },
  ]);
}

function section(id: string, title: string, ...content: Content[]): HTMLElement {
  return element("section", { id }, element("h2", {}, title), content);
}

function charts(): Content {
  if (spans.length === 0) return undefined;
  const hostsAwake = seriesChart({
    revision: "",
    title: "hosts awake",
    height: 110,
    range,
    spans,
    series: [
      {
        label: `awake, of ${count(hostCount, "host")}`,
        look: { color: "var(--used)", width: 2 },
        fill: 0.25,
        value: (span) => span.awake_hosts_milli / 1000,
      },
    ],
    text: (hosts) => number(hosts, Number.isInteger(hosts) ? 0 : 1),
    leastTop: hostCount,
  });
  const note = `Each step is the average of ${duration(figures.step_ms)}. The area between the two lines is the saving. A time without figures is blank.`;
  return [
    section(
      "power",
      "Power",
      powerChart({ revision: "", height: 190, range, spans, isDryRun }),
      element("p", { class: "note" }, note),
    ),
    section("awake", "Hosts awake", hostsAwake),
  ];
}

function costs({ causes_j, waited_ms, recorded_ms, used_j }: EnergyFigures): HTMLElement {
  const ownEnergy = (causes_j.migration ?? 0) + (causes_j.transition ?? 0);
  const ownShare = ownEnergy < used_j / 100 ? `less than ${percent(1, 100)}` : percent(ownEnergy, used_j);
  const uncounted = figures.counts_all_moves
    ? ""
    : " The version of nemuri that recorded a part of this time did not count them.";
  const cores = waited_ms / recorded_ms;
  const lack = withUnit(cores < 0.005 && cores > 0 ? "less than 0.01" : number(cores, 2), "processor cores");
  const points = [
    `VMs ${isDryRun ? "would have made" : "made"} ${movesText(figures)} to other hosts while they ran.${uncounted}`,
    `Moving VMs, and putting hosts to sleep and waking them, ${isDryRun ? "would have taken" : "took"} ${energy(ownEnergy)}. That is ${ownShare} of the used energy, and is counted in it.`,
    `All VMs together ${isDryRun ? "would have lacked" : "lacked"} ${lack} on average, which adds up to ${duration(waited_ms)} of one core. This includes the short waits that VMs also have with all hosts awake.`,
  ];
  const items = points.map((text) => element("li", {}, text));
  return section("costs", isDryRun ? "What it would have cost" : "What it cost", element("ul", {}, items));
}

function causes(): HTMLElement {
  const parts = Object.entries(kCauses)
    .map(([cause, look]) => ({ ...look, joules: figures.causes_j[cause] ?? 0 }))
    .filter((part) => part.joules > 0);
  const bar = (color: string, joules: number) =>
    svg(
      "svg",
      { class: "bar", "aria-hidden": "true" },
      svg("rect", { width: `${(100 * joules) / figures.used_j}%`, height: "100%", fill: color }),
    );
  const columns: Column<(typeof parts)[number]>[] = [
    { title: "Spent on", cell: (part) => part.label },
    { title: "Energy", isNumber: true, cell: (part) => energy(part.joules, figures.used_j) },
    { title: "Share", isNumber: true, cell: (part) => percent(part.joules, figures.used_j) },
    { title: "Compared", isMinor: true, cell: (part) => bar(part.color, part.joules) },
  ];
  return section("causes", "Where the energy went", table("Energy by cause", columns, parts));
}

function hosts(): HTMLElement {
  type Row = [name: string, sums: EnergySums];
  const byName = new Intl.Collator("en", { numeric: true });
  const rows: Row[] = [
    ...Object.entries(figures.hosts).sort(([one], [other]) => byName.compare(one, other)),
    ...Object.entries(figures.switches).map(([name, sums]): Row => [`${name} (network switch)`, sums]),
  ];
  const largest = Math.max(...rows.map(([, sums]) => sums.all_awake_j));
  const columns: Column<Row>[] = [
    { title: "Host", cell: ([name]) => name },
    {
      title: "Asleep",
      isNumber: true,
      cell: ([name, sums]) => name in figures.hosts && percent(sums.asleep_ms, sums.covered_ms),
    },
    { title: isDryRun ? "Would have used" : "Used", isNumber: true, cell: ([, sums]) => energy(sums.used_j, largest) },
    {
      title: isDryRun ? "Would have saved" : "Saved",
      isNumber: true,
      cell: ([, sums]) => energy(savedJoules(sums), largest),
    },
  ];
  if (rows.some(([, sums]) => sums.covered_ms < 0.99 * figures.recorded_ms)) {
    const cell = ([, sums]: Row) => duration(sums.covered_ms);
    columns.push({ title: "Figures for", isNumber: true, isMinor: true, cell });
  }
  if (!report.simulated && figures.metered_ms > 0) {
    const cell = ([, sums]: Row) => percent(sums.metered_ms, sums.covered_ms);
    columns.push({ title: "Time measured", isNumber: true, isMinor: true, cell });
  }
  return section("hosts", `The ${count(hostCount, "host")}`, table("Energy by host", columns, rows));
}

function closing(): HTMLElement {
  const sentences = [
    `Period: ${report.from_text} to ${report.until_text}.`,
    report.price && `A kWh costs ${report.price}.`,
    report.co2_g_per_kwh > 0 && `A kWh causes ${withUnit(number(report.co2_g_per_kwh), "g")} of CO2.`,
    "Cooling is not counted.",
    `Made by nemuri ${report.version}.`,
  ];
  const lacksRates = !report.price || report.co2_g_per_kwh === 0;
  const advice = "For money and CO2, set energy.price and energy.co2 in conf.yaml, and make the report again.";
  return element(
    "section",
    { class: "note" },
    element("p", {}, sentences.filter(Boolean).join(" ")),
    lacksRates && element("p", { class: "for-admins" }, advice),
  );
}

const pool = report.pool === "default" ? "" : ` of the pool ${report.pool}`;
document.title = `Energy report${pool}${report.month ? `, ${report.month}` : ""}`;
patch(byId("report"), [
  element("h1", {}, document.title),
  element("p", { id: "headline" }, headline()),
  basis(),
  keyFigures(),
  charts(),
  costs(figures),
  causes(),
  hosts(),
  closing(),
]);
