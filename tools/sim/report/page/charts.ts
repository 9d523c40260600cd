// The charts of a simulation: they have one time axis, one zoom and one cursor.

import type { dygraphs } from "dygraphs";
import { Chart, type Look, type Reading, type Row, synchronize } from "../../../../drivers/web/shared/chart";
import { byId } from "../../../../drivers/web/shared/dom";
import { number } from "../../../../drivers/web/shared/format";
import { at, data, type Series, shownModes } from "./data";
import { clock, timeUnit } from "./format";

export const times = shownModes.slice(0, 1).flatMap((mode) => mode.shown.watts.mean.map((_, i) => i * data.bucket));

/** A series of a chart. A value with a band is its lowest, mean and highest one. */
export interface Layer<Value = number> extends Reading {
  look: Look;
  column: Value[];
}

// A value holds until the next one, and the last one to the end of the run.
function rowsOf(columns: (number | number[])[][]): Row[] {
  const row = (time: number, place: number): Row => [time, ...columns.map((column) => column[place] ?? null)];
  return [...times.map(row), row(data.seconds, times.length - 1)];
}

const timeSteps = [1, 2, 5, 10, 20, 60, 120, 300, 600, 1800, 3600, 7200, 14400, 21600, 43200, 86400];
const shortSteps = [1, 2, 5, 10, 20, 50, 100, 200];

function timeTicks(from: number, to: number, pixels: number) {
  const steps = data.seconds <= 1200 ? shortSteps : timeSteps;
  const step = steps.find((one) => (to - from) / one <= pixels / 65) ?? Math.max(...steps);
  const ticks: { v: number; label: string }[] = [];
  for (let tick = Math.ceil(from / step) * step; tick <= to; tick += step) ticks.push({ v: tick, label: clock(tick) });
  if (ticks[0] && timeUnit === "s") ticks[0].label += " s";
  return ticks;
}

function timeText(row: number): string {
  const from = at(times, row);
  if (data.bucket === 1) return timeUnit === "s" ? `${from} s` : clock(from);
  return `${clock(from)} \u2026 ${clock(Math.min(from + data.bucket, data.seconds))}`;
}

/** The first layer is on top. `readings`: more lines for the box with values. */
export function addChart(
  parent: HTMLElement,
  title: string,
  layers: Layer<number | number[]>[],
  { height, axes, ...options }: dygraphs.Options,
  readings: Reading[] = [],
): void {
  const inRun = (row: number) => Math.min(row, times.length - 1);
  parent.append(
    Chart.of({
      revision: "",
      title,
      height: height ?? 0,
      rows: rowsOf(layers.map((layer) => layer.column)),
      looks: layers.map((layer) => layer.look),
      readings: [...layers, ...readings].map((one) => ({ ...one, text: (row: number) => one.text(inRun(row)) })),
      heading: (row) => `${timeText(inRun(row))} \u00b7 ${title}`,
      zooms: true,
      options: {
        xRangePad: 0,
        fillAlpha: 1,
        axes: { x: { ticker: timeTicks, ...axes?.x }, y: { axisLabelWidth: 50, ...axes?.y } },
        ...options,
      },
    }),
  );
}

// dygraphs stacks from the last layer up.
export const stacked = { stackedGraph: true, fillGraph: true };

export function totalReading(layers: { column: Series }[], unit: string): Reading {
  const sum = (row: number) => layers.reduce((all, layer) => all + at(layer.column, row), 0);
  return { label: "together", text: (row) => number(sum(row), 1) + unit };
}

export function followEachOther(): void {
  const button = byId("whole");
  const charts = synchronize((chart) => {
    button.hidden = !chart.isZoomed("x");
  });
  button.addEventListener("click", () => charts[0]?.resetZoom());
}
