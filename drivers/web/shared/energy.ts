// The energy of a period, as tools/daemon/energy_view.h gives it, in words and as a chart.

import type { Content } from "./dom";
import {
  count,
  digitsFor,
  energy,
  energyParts,
  listed,
  number,
  percent,
  roundedEnergy,
  watts,
  withUnit,
} from "./format";
import { type Span, seriesChart } from "./series";

export interface EnergySums {
  used_j: number;
  all_awake_j: number;
  covered_ms: number;
  metered_ms: number;
  asleep_ms: number;
}

export interface EnergyPoint {
  at_ms: number;
  used_mw: number;
  all_awake_mw: number;
  awake_hosts_milli: number;
  busy_hosts_milli: number;
  wait_mcores: number;
}

interface EnergyCost {
  cents?: number;
  currency: string;
  co2_g?: number;
}

export interface EnergyFigures extends EnergySums {
  spent: EnergyCost;
  saved: EnergyCost;
  recorded_ms: number;
  moves: number;
  counts_all_moves: boolean;
  waited_ms: number;
  causes_j: Record<string, number>;
  hosts: Record<string, EnergySums>;
  switches: Record<string, EnergySums>;
  step_ms: number;
  points: EnergyPoint[];
}

export interface EnergyView {
  from_ms: number;
  until_ms: number;
  real: EnergyFigures;
  /** What acting would have meant while nemuri made a dry run. */
  dry_run?: EnergyFigures;
  damaged_lines: number;
}

/** What energy is spent on, in the order of bars: the words for it, and its colour. */
export const kCauses: Record<string, { label: string; color: string }> = {
  vms: { label: "work of the VMs", color: "#6fa874" },
  idle: { label: "idle power of awake hosts", color: "#e0b95b" },
  transition: { label: "hosts that fall asleep or wake", color: "#d98a5c" },
  migration: { label: "moves of VMs", color: "#a98bc0" },
  sleep: { label: "sleeping hosts", color: "#93a7b8" },
  network: { label: "network switches", color: "#c6c6c6" },
};

export function savedJoules(sums: EnergySums): number {
  return sums.all_awake_j - sums.used_j;
}

/** The energy with all hosts awake, rounded so that the used and the saved energy add up to it. */
export function allAwakeParts(sums: EnergySums): [value: string, unit: string] {
  const like = sums.all_awake_j;
  return energyParts(roundedEnergy(sums.used_j, like) + roundedEnergy(savedJoules(sums), like), like);
}

/** The money and the CO2, as far as conf.yaml gives their rates. */
export function costTexts({ cents, currency, co2_g }: EnergyCost): string[] {
  const costs: string[] = [];
  if (cents !== undefined) {
    const money = Math.abs(cents) / 100;
    costs.push(withUnit(number(money, money >= 10 ? 0 : 2), currency.trim()));
  }
  if (co2_g !== undefined) {
    const kg = Math.abs(co2_g) / 1000;
    costs.push(`${withUnit(number(kg, kg >= 10 ? 0 : digitsFor(kg)), "kg")} of CO2`);
  }
  return costs;
}

/** Such as "245 kWh (37 %), 74 EUR and 98 kg of CO2". It has no sign. */
export function savingText(figures: EnergyFigures): string {
  const joules = Math.abs(savedJoules(figures));
  const amount = `${energy(joules, figures.all_awake_j)} (${percent(joules, figures.all_awake_j)})`;
  return listed([amount, ...costTexts(figures.saved)]);
}

/** Says whether the used energy was measured or estimated. */
export function basisText({ metered_ms, covered_ms }: EnergySums): string {
  const share = Math.round((100 * metered_ms) / covered_ms);
  if (share === 100) return "Watt meters measured the used energy.";
  if (metered_ms === 0) return "The used energy is estimated from the CPU load, because no watt meter measured it.";
  return `Watt meters measured ${percent(metered_ms, covered_ms)} of the time. The rest is estimated from the CPU load.`;
}

export function movesText({ moves, counts_all_moves }: EnergyFigures): string {
  return `${counts_all_moves ? "" : "at least "}${count(moves, "move")}`;
}

export function spansOf({ points, step_ms }: EnergyFigures): (EnergyPoint & Span)[] {
  return points.map((point) => ({ ...point, from: point.at_ms, until: point.at_ms + step_ms }));
}

export type PowerSpan = Span & Pick<EnergyPoint, "used_mw" | "all_awake_mw">;

interface PowerChart {
  revision: string;
  height: number;
  range: Span;
  spans: PowerSpan[];
  isDryRun: boolean;
}

export function powerChart({ isDryRun, ...chart }: PowerChart): Content {
  return seriesChart<PowerSpan>({
    ...chart,
    title: "power",
    series: [
      {
        label: isDryRun ? "would have used" : "used",
        look: { color: "var(--used)", width: 2 },
        fill: 0.25,
        value: (span) => span.used_mw / 1000,
      },
      {
        label: "if all hosts were awake",
        look: { color: "var(--good)", width: 1.5, dash: [4, 3] },
        fill: 0.1,
        value: (span) => span.all_awake_mw / 1000,
      },
    ],
    text: watts,
    leastTop: 10,
  });
}
