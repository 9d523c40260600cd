// The paper's pictures: active hosts and watts of all modes (Fig. 8, 9), and watts by host (Fig. 7).

import type { dygraphs } from "dygraphs";
import { legend } from "../../../../drivers/web/shared/chart";
import { byId, element } from "../../../../drivers/web/shared/dom";
import { number } from "../../../../drivers/web/shared/format";
import { addChart, type Layer, stacked, totalReading } from "./charts";
import { at, data, detailedModes, type Series, type Shown, type ShownMode, shownModes, type Track } from "./data";
import { hostColor, hostName, modeKey, modeLook, niceStep, put, switchColor } from "./format";

interface Quantity {
  title: string;
  track: "on" | "watts";
  scale: number;
  digits: number;
  unit: string;
}

const kHosts: Quantity = {
  title: "active hosts",
  track: "on",
  scale: 0.01,
  digits: data.bucket === 1 ? 0 : 2,
  unit: " hosts",
};
const kWatts: Quantity = { title: "power", track: "watts", scale: 0.1, digits: 0, unit: " W" };

function band({ low, mean, high }: Track, scale: number): number[][] {
  return mean.map((value, row) => [at(low, row) * scale, value * scale, at(high, row) * scale]);
}

function trackText(track: Track, { scale, digits, unit }: Quantity, row: number): string {
  const [low, high] = [at(track.low, row), at(track.high, row)];
  const range = low === high ? "" : ` (${number(low * scale)} … ${number(high * scale)})`;
  return `${number(at(track.mean, row) * scale, digits)}${unit}${range}`;
}

// Whole hosts only.
function hostTicks(from: number, to: number, pixels: number) {
  const step = Math.max(1, niceStep(to - from, pixels / 22));
  const ticks: { v: number; label: string }[] = [];
  for (let tick = 0; tick <= to; tick += step) ticks.push({ v: tick, label: String(tick) });
  return ticks;
}

function modesWith({ track }: Quantity): ShownMode[] {
  return shownModes.filter((mode) => mode.shown[track].mean.length > 0);
}

/** The baseline `none`, if it is so far above all others that it would press them to the ground. */
function farAbove(quantity: Quantity): ShownMode | undefined {
  const factor = 5;
  const none = modesWith(quantity).find((mode) => mode.name === "none");
  const others = modesWith(quantity).filter((mode) => mode !== none);
  if (!none || !others.length) return undefined;
  const top = Math.max(...others.flatMap((mode) => mode.shown[quantity.track].high));
  return Math.min(...none.shown[quantity.track].low) > factor * top ? none : undefined;
}

function sayFarAbove(): void {
  const means = [kHosts, kWatts].flatMap((quantity) => {
    const series = farAbove(quantity)?.shown[quantity.track].mean;
    if (!series) return [];
    const mean = series.reduce((sum, value) => sum + value, 0) / series.length;
    return number(mean * quantity.scale) + quantity.unit;
  });
  if (means.length) put("above-note", `none, with ${means.join(" and ")} in the mean, lies far above the picture.`);
}

// The widest line comes first, so that a thin one over it hides nothing.
function drawTogether(id: string, quantity: Quantity, options: dygraphs.Options): void {
  const { title, track, scale } = quantity;
  const width = (mode: ShownMode) => modeLook(mode).width ?? 0;
  const modes = modesWith(quantity).sort((one, other) => width(other) - width(one));
  const layers = modes.map((mode) => ({
    label: mode.name,
    look: modeLook(mode),
    column: band(mode.shown[track], scale),
    text: (row: number) => trackText(mode.shown[track], quantity, row),
  }));
  const inPicture = modes.filter((mode) => mode !== farAbove(quantity));
  const top = Math.max(...inPicture.flatMap((mode) => mode.shown[track].high)) * scale;
  addChart(byId(id), title, layers, {
    customBars: true,
    fillAlpha: 0.15,
    valueRange: [0, top * 1.08 || 1],
    ...options,
  });
}

export function drawModesTogether(): void {
  put("modes", legend(shownModes.map((mode) => ({ label: mode.name, look: modeLook(mode) }))));
  drawTogether("hosts-on", kHosts, { height: 130, axes: { y: { ticker: hostTicks } } });
  drawTogether("watts", kWatts, {
    height: 230,
    showRangeSelector: true,
    rangeSelectorHeight: 26,
    rangeSelectorPlotStrokeColor: "#8a8a8a",
    rangeSelectorPlotFillColor: "",
  });
  sayFarAbove();
  if (data.bucket === 1) return;
  put("bucket-note", `This run is long, so each point stands for ${data.bucket} s. `);
  put("bucket-note", "Lines are means, and bands reach from the lowest to the highest second.");
}

export function newPanel(gridId: string, title = "", role = ""): HTMLElement {
  const panel = element("div", { class: "panel" }, title && element("h4", {}, title, " ", element("i", {}, role)));
  put(gridId, panel);
  return panel;
}

export function startGrid(id: string): void {
  byId(id).style.setProperty("--columns", String(detailedModes.length));
  for (const mode of detailedModes) put(id, element("h3", {}, modeKey(mode), mode.name));
}

function powerLayers(shown: Shown): Layer[] {
  const layer = (label: string, color: string, deciwatts: Series): Layer => ({
    label,
    look: { color },
    column: deciwatts.map((value) => value / 10),
    text: (row) => (at(deciwatts, row) ? `${number(at(deciwatts, row) / 10, 1)} W` : ""),
  });
  const hosts = shown.hostWatts.map((series, i) => layer(hostName(i), hostColor(i), series));
  const switches = shown.switchWatts.map((series, i) => layer(data.switches[i] ?? "", switchColor(i), series));
  return [...hosts, ...switches];
}

export function drawPower(): void {
  byId("power").hidden = detailedModes.length === 0;
  startGrid("power-grid");
  const top = Math.max(0, ...detailedModes.flatMap((mode) => mode.shown.watts.high)) / 10;
  for (const mode of detailedModes) {
    const layers = powerLayers(mode.shown).reverse();
    const options: dygraphs.Options = { ...stacked, height: 260, valueRange: [0, top * 1.05] };
    addChart(newPanel("power-grid"), mode.name, layers, options, [totalReading(layers, " W")]);
  }
  if (detailedModes[0]) put("power-legend", legend(powerLayers(detailedModes[0].shown)));
}
