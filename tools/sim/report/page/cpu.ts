// CPU of each host with its VMs stacked (the paper's Fig. 6), in per cent of the host's capacity.

import type Dygraph from "dygraphs";
import type { dygraphs } from "dygraphs";
import { canvasColor, fillPlotter, legend, type Reading } from "../../../../drivers/web/shared/chart";
import { byId } from "../../../../drivers/web/shared/dom";
import { number } from "../../../../drivers/web/shared/format";
import { addChart, type Layer, stacked, times, totalReading } from "./charts";
import { at, data, detailedModes, type HostCpu, type Series, type ShownMode } from "./data";
import { hostName, ownColor, put, restColor, vmColor } from "./format";
import { newPanel, startGrid } from "./pictures";

const kMoveHeight = 5;

interface Scale {
  factor: number;
  unit: string;
}

// All unnamed hosts together have no capacity of their own, so their sum is shown in cores.
function scaleOf(place: number): Scale {
  const host = data.hosts[place];
  return host ? { factor: 100 / host.capacity, unit: " %" } : { factor: 1 / 1000, unit: " cores" };
}

function valueText(series: Series, { factor, unit }: Scale): (row: number) => string {
  return (row) => (at(series, row) ? number(at(series, row) * factor, 1) + unit : "");
}

function cpuLayers(host: HostCpu, scale: Scale): Layer[] {
  const layer = (label: string, color: string, series: Series): Layer => ({
    label,
    look: { color },
    column: series.map((value) => value * scale.factor),
    text: valueText(series, scale),
  });
  const layers = host.vms.map(([vm, series]) => layer(data.vms[vm] ?? "", vmColor(vm), series)).reverse();
  if (host.rest) layers.push(layer("other VMs", restColor, host.rest));
  layers.push(layer("host itself", ownColor, host.own));
  return layers;
}

// Draws a bar along the top for each migration from or to this host.
function movePainter(place: number, mode: ShownMode): dygraphs.Options["underlayCallback"] {
  const moves = mode.shown.moves.filter(([, source, target]) => source === place || target === place);
  return (context, area, chart) => {
    for (const [vm, , , from, to] of moves) {
      const left = chart.toDomXCoord(from) ?? 0;
      context.fillStyle = vmColor(vm);
      context.fillRect(left, area.y, Math.max(1.5, (chart.toDomXCoord(to) ?? 0) - left), kMoveHeight);
    }
  };
}

/** What dygraphs gives to a function that draws a series. */
interface Plot {
  seriesIndex: number;
  drawingContext: CanvasRenderingContext2D;
  plotArea: dygraphs.Area;
  dygraph: Dygraph;
}

// Draws the capacity as a dashed line, and the highest second of each bucket as a thin one.
function drawLimits(plot: Plot, peaks: Series, { factor }: Scale): void {
  if (plot.seriesIndex !== 0) return;
  const { drawingContext: context, plotArea: area, dygraph: chart } = plot;
  const x = (time: number) => chart.toDomXCoord(time) ?? 0;
  const y = (value: number) => chart.toDomYCoord(value) ?? 0;
  context.strokeStyle = canvasColor("var(--ink)");
  context.lineWidth = 0.7;
  context.setLineDash([3, 3]);
  context.beginPath();
  context.moveTo(area.x, y(100));
  context.lineTo(area.x + area.w, y(100));
  context.stroke();

  context.setLineDash([]);
  context.beginPath();
  for (const [row, peak] of peaks.entries()) {
    context.lineTo(x(at(times, row)), y(peak * factor));
    context.lineTo(x(at(times, row) + data.bucket), y(peak * factor));
  }
  context.stroke();
}

/** The top of the axis for all named hosts. It leaves room for the bars of migrations. */
function axisTop(): number {
  let top = 100;
  for (const mode of detailedModes) {
    for (const [place, host] of mode.shown.cpu.slice(0, data.hosts.length).entries()) {
      const all = [host.own, host.rest ?? [], ...host.vms.map(([, series]) => series)];
      const sums = host.own.map((_, row) => all.reduce((sum, series) => sum + at(series, row), 0));
      top = Math.max(top, Math.max(...(host.peak ?? sums)) * scaleOf(place).factor);
    }
  }
  return top * 1.12;
}

function drawHost(mode: ShownMode, place: number, top: number, layout: dygraphs.Options): void {
  const cpu = mode.shown.cpu[place];
  if (!cpu) return;
  const host = data.hosts[place];
  const scale = scaleOf(place);
  const layers = cpuLayers(cpu, scale);
  const options: dygraphs.Options = { ...stacked, ...layout };
  if (host) {
    options.underlayCallback = movePainter(place, mode);
    options.valueRange = [0, top];
    options.plotter = [fillPlotter(), (plot: Plot) => drawLimits(plot, cpu.peak ?? [], scale)];
  }
  const readings: Reading[] = [totalReading(layers, scale.unit)];
  if (cpu.peak) readings.push({ label: "highest second", text: valueText(cpu.peak, scale) });
  const panel = newPanel("cpu-grid", hostName(place), host?.role ?? "together, in cores");
  addChart(panel, `${hostName(place)}, ${mode.name}`, layers, options, readings);
}

function isUsed(place: number): boolean {
  const hasLoad = (cpu: HostCpu | undefined) => cpu && (cpu.vms.length > 0 || cpu.own.some((value) => value > 0));
  return detailedModes.some((mode) => hasLoad(mode.shown.cpu[place]));
}

function vmLegend(): HTMLElement {
  const entry = (label: string, color: string) => ({ label, look: { color } });
  const entries = data.vms.map((name, vm) => entry(name, vmColor(vm)));
  if (data.otherVms) entries.push(entry(`${data.otherVms} other VMs`, restColor));
  return legend([...entries, entry("host itself", ownColor)]);
}

export function drawCpu(): void {
  const places = [...(detailedModes[0]?.shown.cpu.keys() ?? [])];
  byId("cpu").hidden = places.length === 0;
  put("cpu-note", "In % of the host’s capacity (dashed). ");
  put("cpu-note", "A bar along the top: a migration of the VM of that colour is under way on this host.");
  if (data.bucket > 1) put("cpu-note", " The thin line is the highest second of each bucket.");
  put("vm-legend", vmLegend());
  startGrid("cpu-grid");

  const drawn = places.filter(isUsed);
  const top = axisTop();
  const height = drawn.length > 6 ? 74 : 120;
  for (const place of drawn) {
    const isLast = place === drawn.at(-1);
    const layout = { height: height + (isLast ? 20 : 0), axes: { x: { drawAxis: isLast }, y: { pixelsPerLabel: 24 } } };
    for (const mode of detailedModes) drawHost(mode, place, top, layout);
  }
  const unused = places.filter((place) => !isUsed(place)).map(hostName);
  if (unused.length) put("unused-note", `Not drawn, as they used no CPU in any mode: ${unused.join(", ")}.`);
}
