// The energy table (the paper's Table IV), the sentence above it and the table of all runs.

import { type Content, element } from "../../../../drivers/web/shared/dom";
import { number } from "../../../../drivers/web/shared/format";
import { table } from "../../../../drivers/web/shared/table";
import { data, type Figures, hasSeveralSeeds, isBaseline, type Mode } from "./data";
import { modeKey, put } from "./format";

function highestMedian(figure: string): number {
  return Math.max(0, ...data.modes.map((mode) => mode.all[figure]?.[1] ?? 0));
}

const inKwh = highestMedian("energy_j") >= 100e6;
const energyScale = inKwh ? 3.6e6 : 1000;
export const energyUnit = inKwh ? "kWh" : "kJ";
export const energyText = (joules: number, unit = ` ${energyUnit}`) => number(joules / energyScale, 1) + unit;

// As many places as the greatest of a column needs.
function fineDigits(figure: string): number {
  const most = highestMedian(figure);
  if (most >= 10) return 1;
  return most >= 0.1 ? 2 : 4;
}

interface FigureColumn {
  name: string;
  title: string;
  scale?: number;
  digits: number;
}

const figureColumns: FigureColumn[] = [
  { name: "energy_j", title: `Energy (${energyUnit})`, scale: 1 / energyScale, digits: 1 },
  { name: "saved_pct", title: "Saved energy (%)", digits: 1 },
  { name: "eliminated_pct", title: "Avoidable overhead eliminated (%)", digits: 1 },
  { name: "hosts_on_mean", title: "Hosts on, mean", digits: 2 },
  { name: "lost_cpu_s", title: "Lost CPU (s)", digits: 1 },
  { name: "migrations", title: "Migrations", digits: 0 },
  { name: "downtime_ms_p99", title: "Downtime p99 (ms)", digits: 0 },
  { name: "slatah_pct", title: "SLATAH (%)", digits: fineDigits("slatah_pct") },
  { name: "pdm_pct", title: "PDM (%)", digits: fineDigits("pdm_pct") },
].filter((column) => data.modes.some((mode) => mode.all[column.name]));

function show(column: FigureColumn, value: number | null | undefined): string {
  return typeof value === "number" ? number(value * (column.scale ?? 1), column.digits) : "\u2013";
}

function figureCell(mode: Mode, column: FigureColumn): Content {
  const spread = mode.all[column.name];
  if (!spread) return "\u2013";
  const reference = mode.reference?.[column.name] ?? undefined;
  return element(
    "span",
    { "data-mode": mode.name, "data-figure": column.name, "data-value": spread[1] },
    show(column, spread[1]),
    mode.runs.length > 1 && element("small", {}, `${show(column, spread[0])} \u2026 ${show(column, spread[2])}`),
    reference !== undefined && element("small", {}, `paper ${show(column, reference)}`),
  );
}

export function drawFigures(): void {
  const columns = figureColumns.map((column) => ({
    title: column.title,
    isNumber: true,
    cell: (mode: Mode) => figureCell(mode, column),
  }));
  const name = { title: "Mode", cell: (mode: Mode) => [modeKey(mode), mode.name] };
  put("figures", table("Figures of each mode", [name, ...columns], data.modes));
  if (hasSeveralSeeds) put("figures-note", "Medians of all seeds; below each, 10 \u2026 90 % of the seeds. ");
  if (data.modes.some((mode) => mode.reference)) put("figures-note", `Paper: ${data.reference}. `);
  put("figures-note", element("a", { href: "#terms" }, "The terms are explained below."));
}

function sentence(mode: Mode, saved: number): HTMLElement {
  const share = mode.all.eliminated_pct;
  const median = mode.runs.length > 1 ? ` in the median of ${mode.runs.length} seeds` : "";
  const less = saved < 0 ? "more" : "less";
  let text = ` used ${number(Math.abs(saved), 1)}\u00a0% ${less} energy than no consolidation${median}`;
  if (share) text += `: ${number(share[1], 1)}\u00a0% of what could have been avoided`;
  return element("p", {}, element("strong", {}, mode.name), `${text}.`);
}

export function drawHeadline(): void {
  for (const mode of data.modes)
    if (!isBaseline(mode) && mode.all.saved_pct) put("headline", sentence(mode, mode.all.saved_pct[1]));
}

const kMaxRows = 1000;

export function drawRuns(): void {
  type Run = { mode: Mode; run: Figures };
  const rows = data.modes.flatMap((mode) => mode.runs.map((run) => ({ mode, run })));
  const columns = figureColumns.map((column) => ({
    title: column.title,
    isNumber: true,
    cell: ({ run }: Run) => show(column, run[column.name]),
  }));
  const name = { title: "Mode", cell: ({ mode }: Run) => mode.name };
  const seed = { title: "Seed", isNumber: true, cell: ({ run }: Run) => String(run.seed) };
  put("runs", table("Figures of each run", [name, seed, ...columns], rows.slice(0, kMaxRows)));
  const left = rows.length - kMaxRows;
  put("runs-note", left > 0 ? `${left} more are in summary.json.` : "The same figures are in summary.json.");
}

export function drawCommands(): void {
  for (const mode of data.modes)
    if (mode.command)
      put(
        "commands",
        element("p", {}, modeKey(mode), `${mode.name}, seed ${data.seed}`),
        element("code", {}, mode.command),
      );
}
