// Every seed a mark, 10 to 90 % of them a bar, the median a line: one strip a mode.

import { byId, element, svg } from "../../../../drivers/web/shared/dom";
import { data, type Figures, hasSeveralSeeds, type Mode } from "./data";
import { modeLook, niceStep, put } from "./format";

const strip = { left: 110, width: 1000, row: 34, top: 20 };

interface Scale {
  x(value: number): number;
  ticks: number[];
}

function scaleOf(values: number[]): Scale {
  const step = niceStep(Math.max(...values) - Math.min(...values) || 1, 8);
  const low = Math.floor(Math.min(...values) / step) * step;
  const high = Math.ceil(Math.max(...values) / step) * step;
  const ticks: number[] = [];
  for (let tick = low; tick <= high + step / 2; tick += step) ticks.push(Math.round(tick / step) * step);
  const x = (value: number) => strip.left + ((value - low) / (high - low || 1)) * (strip.width - strip.left - 20);
  return { x, ticks };
}

function valuesOf(runs: Figures[], figure: string): number[] {
  return runs.flatMap((run) => run[figure] ?? []);
}

function drawStrip(picture: SVGElement, scale: Scale, figure: string, mode: Mode, row: number): void {
  const y = strip.top + row * strip.row + strip.row / 2;
  const { color } = modeLook(mode);
  const mark = (x: number, reach: number, attributes: Record<string, number>) =>
    svg("line", { x1: x, x2: x, y1: y - reach, y2: y + reach, style: `stroke: ${color}`, ...attributes });
  const [low = 0, median = 0, high = 0] = mode.all[figure]?.map(scale.x) ?? [];
  picture.append(
    svg("text", { x: 0, y: y + 4, class: "name" }, mode.name),
    svg("rect", {
      x: low,
      y: y - 9,
      width: Math.max(1, high - low),
      height: 18,
      style: `fill: ${color}`,
      opacity: 0.18,
    }),
    ...valuesOf(mode.runs, figure).map((value) => mark(scale.x(value), 6, { opacity: 0.55 })),
    mark(median, 12, { "stroke-width": 3 }),
  );
  for (const value of valuesOf([mode.reference ?? {}], figure)) {
    picture.append(svg("path", { d: `M${scale.x(value)} ${y - 9} l5 -8 h-10 z`, style: "fill: var(--ink)" }));
  }
}

function drawStrips(figure: string, title: string, without?: string): void {
  const modes = data.modes.filter((mode) => mode.all[figure] && mode.runs.length > 1 && mode.name !== without);
  if (!modes.length) return;
  const scale = scaleOf(modes.flatMap((mode) => valuesOf([...mode.runs, mode.reference ?? {}], figure)));
  const bottom = strip.top + modes.length * strip.row;
  const picture = svg("svg", { viewBox: `0 0 ${strip.width} ${bottom + 20}`, role: "img", "aria-label": title });
  for (const tick of scale.ticks) {
    const x = scale.x(tick);
    picture.append(
      svg("line", { x1: x, x2: x, y1: strip.top, y2: bottom, style: "stroke: var(--line)" }),
      svg("text", { x, y: bottom + 15, "text-anchor": "middle" }, `${tick} %`),
    );
  }
  for (const [row, mode] of modes.entries()) drawStrip(picture, scale, figure, mode, row);
  put("strips", element("h3", {}, title), picture);
}

export function drawSeeds(): void {
  if (!hasSeveralSeeds) return;
  byId("seeds").hidden = false;
  const reference = data.modes.some((mode) => mode.reference) ? `; a triangle is the value of ${data.reference}` : "";
  put(
    "seeds-note",
    `A thin mark is one seed, the shaded bar 10 to 90 % of them, the thick mark the median${reference}.`,
  );
  drawStrips("saved_pct", "Saved energy, of none");
  drawStrips("eliminated_pct", "Share of the avoidable overhead eliminated", "ideal");
}
