// The card with the pool's power and saving in the chosen period.

import { type Content, element } from "../shared/dom";
import {
  allAwakeParts,
  basisText,
  type EnergyFigures,
  type EnergyView,
  movesText,
  type PowerSpan,
  powerChart,
  savedJoules,
  savingText,
  spansOf,
} from "../shared/energy";
import { count, duration, energy, kMinuteMs, kSecondMs, minute, percent, withUnit } from "../shared/format";
import type { Pool, Savings } from "./answers";
import {
  type Context,
  card,
  chosenPeriod,
  kPeriods,
  minuteRevision,
  note,
  type Period,
  periodSwitch,
  shownRange,
  withCommands,
} from "./parts";

const kReadingLastsMs = 5 * kSecondMs;
/** The power that this page has seen itself in the last minutes. The files have only whole minutes. */
let readings: PowerSpan[] = [];

export function notePower({ wall_ms, used_mw, all_awake_mw }: Pool): void {
  const last = readings.at(-1);
  if (all_awake_mw === 0 || (last && wall_ms < last.until)) return;
  const follows = last && wall_ms < last.until + kReadingLastsMs;
  const from = follows ? last.until : wall_ms;
  readings = readings.filter((reading) => reading.from > wall_ms - 3 * kMinuteMs);
  readings.push({ from, until: wall_ms + kReadingLastsMs, used_mw, all_awake_mw });
}

/** The figures of the chosen period. In a dry run, they are those that acting would have given. */
export function chosenFigures({ pool, address, details }: Context): [EnergyFigures?, EnergyView?] {
  const view = details.get<EnergyView>(`energy/${chosenPeriod(address, kPeriods).name}`, minuteRevision(pool));
  const figures = pool.dry_run ? view?.dry_run : view?.real;
  return [figures?.covered_ms ? figures : undefined, view];
}

function chart(pool: Pool, period: Period, view: EnergyView, figures?: EnergyFigures): Content {
  const stored = figures ? spansOf(figures) : [];
  const showsReadings = !pool.dry_run && (stored.length === 0 || figures?.step_ms === kMinuteMs);
  const fresh = showsReadings ? readings.filter((reading) => reading.from >= (stored.at(-1)?.until ?? 0)) : [];
  const [firstFresh] = fresh;
  const last = stored.at(-1);
  if (last && firstFresh && firstFresh.from - last.until < 2 * kReadingLastsMs) last.until = firstFresh.from;

  const spans = [...stored, ...fresh];
  if (!spans[0]) return undefined;
  const now = Math.max(view.until_ms, fresh.at(-1)?.until ?? 0);
  const range = shownRange(period, now, spans[0].from);
  return powerChart({ revision: `${period.name} ${now}`, height: 170, range, spans, isDryRun: pool.dry_run });
}

function basis(pool: Pool, figures: EnergyFigures): string {
  if (pool.simulated) return "These hosts are simulated.";
  return pool.dry_run ? "This is simulated with the real load." : basisText(figures);
}

function summary(pool: Pool, period: Period, view: EnergyView, figures: EnergyFigures): Content {
  const [used, saved] = pool.dry_run ? ["would have used", "would have saved"] : ["used", "saved"];
  const result = savedJoules(figures) >= 0 ? `${saved} ${savingText(figures)}` : `is ${savingText(figures)} more`;
  const isComplete = figures.recorded_ms > 0.99 * period.length - kMinuteMs;
  const sentences = [
    basis(pool, figures),
    !isComplete && `The figures cover ${duration(figures.recorded_ms)}.`,
    `The sums end at ${minute(view.until_ms)}, and \`nemuri energy --since ${period.option}\` prints the same.`,
  ];
  return [
    element(
      "p",
      { id: "saving" },
      `In the last ${period.words}, the pool ${used} ${energy(figures.used_j, figures.all_awake_j)} instead of `,
      `${withUnit(...allAwakeParts(figures))}. That ${result}, with ${movesText(figures)}.`,
    ),
    note(withCommands(sentences.filter(Boolean).join(" "))),
  ];
}

const kNoFigures = "There are no sums for this time. The controller writes them at the end of each minute.";

function damage({ damaged_lines }: EnergyView): string {
  return `The sums lack ${count(damaged_lines, "damaged line")} of the energy files; see \`nemuri energy --since 30d\`.`;
}

export function powerCard(context: Context): HTMLElement {
  const { pool, address } = context;
  const period = chosenPeriod(address, kPeriods);
  const [figures, view] = chosenFigures(context);
  return card(
    "Power",
    periodSwitch(address, kPeriods),
    view && chart(pool, period, view, figures),
    view && (figures ? summary(pool, period, view, figures) : note(kNoFigures)),
    view && view.damaged_lines > 0 && note(withCommands(damage(view))),
  );
}

/** What keeps hosts awake in a dry run. */
export function limitsCard({ covered_s, all_awake_j, limits, other }: Savings): Content {
  const lines = limits.map((limit) => `${percent(limit.lasted_s, covered_s)} of the time: ${limit.text}`);
  if (other?.donors.length) {
    const share = percent(Math.max(other.saved_j, 0), all_awake_j);
    const donors = other.donors.join(", ");
    lines.push(`With memory.reclaim: ${other.reclaim}, it would save ${share}. These VMs can give most: ${donors}`);
  }
  const items = lines.map((line) => element("li", {}, withCommands(line)));
  const about = note("This names the hosts on which the VMs would run.");
  return items.length > 0 && card("What would prevent a larger saving", element("ul", {}, items), about);
}
