// A chart over time, drawn by dygraphs. It follows its width and the colour scheme, and tells its
// values to a mouse, a finger and the arrow keys.

import type DygraphClass from "dygraphs";
import type { dygraphs } from "dygraphs";
import { element, SelfUpdating, svg } from "./dom";

/** The page has the library as a script of its own. */
declare const Dygraph: typeof DygraphClass & {
  Plotters: { fillPlotter: unknown };
  Plugins: { Crosshair: new (options: object) => object };
  synchronize(charts: DygraphClass[], options: object): void;
};

/** How a series looks. `color` may be a CSS variable, as in "var(--used)". */
export interface Look {
  color: string;
  /** Of its line. None: the series is an area without a line. */
  width?: number;
  dash?: number[];
}

/** A line in the box of values. */
export interface Reading {
  label: string;
  look?: Look;
  /** Empty: there is no value in this row. */
  text(row: number): string;
}

export type Row = [time: Date | number, ...values: (number | number[] | null)[]];

export interface ChartSpec {
  /** The chart is drawn again only if this changes. */
  revision: string;
  title: string;
  height: number;
  /** A value holds until the next row. Null is a gap. */
  rows: Row[];
  /** One for each value of a row. In a stack, the first one is on top. */
  looks: Look[];
  readings: Reading[];
  /** The first line in the box of values. */
  heading(row: number): string;
  zooms?: boolean;
  options?: dygraphs.Options;
}

/** The key of a series. It is a drawing, because browsers do not print backgrounds. */
export function key({ color, width, dash }: Look): SVGElement {
  const area = svg("rect", { x: 5, width: 12, height: 12, rx: 2, style: `fill: ${color}` });
  const line = svg("line", { x2: 22, y1: 6, y2: 6, "stroke-width": (width ?? 0) + 0.5, style: `stroke: ${color}` });
  line.setAttribute("stroke-dasharray", (dash ?? []).join(" "));
  return svg("svg", { class: "key", viewBox: "0 0 22 12", "aria-hidden": "true" }, width ? line : area);
}

export function legend(entries: { label: string; look: Look }[]): HTMLElement {
  return element(
    "p",
    { class: "legend" },
    entries.map(({ label, look }) => element("span", {}, key(look), label)),
  );
}

/** For a chart that draws more than its areas. */
export function fillPlotter(): unknown {
  return Dygraph.Plotters.fillPlotter;
}

/** A canvas knows no CSS variables. */
export function canvasColor(color: string): string {
  const variable = /^var\((.*)\)$/.exec(color)?.[1];
  return variable ? getComputedStyle(document.documentElement).getPropertyValue(variable).trim() : color;
}

function colorsOf(spec: ChartSpec): dygraphs.Options {
  return {
    colors: spec.looks.map((look) => canvasColor(look.color)),
    gridLineColor: canvasColor("var(--line)"),
    axisLineColor: canvasColor("var(--soft)"),
  };
}

const tip = element("div", { id: "tip", role: "status", hidden: true });
document.body.append(tip);

export class Chart extends SelfUpdating {
  graph: DygraphClass | undefined;
  #spec: ChartSpec | undefined;
  #width = 0;
  /** The row that the keys have chosen; negative: none. */
  #row = -1;
  readonly #resizes = new ResizeObserver(() => this.fit());

  static of(spec: ChartSpec): Chart {
    const chart = new Chart();
    chart.#spec = spec;
    return chart;
  }

  constructor() {
    super();
    this.addEventListener("keydown", (event) => this.#onKey(event));
    this.addEventListener("blur", () => this.#select(false));
  }

  connectedCallback(): void {
    this.#resizes.observe(this);
    this.#draw();
  }

  disconnectedCallback(): void {
    this.#resizes.disconnect();
    this.graph?.destroy();
    this.graph = undefined;
    tip.hidden = true;
  }

  updateFrom(successor: this): void {
    if (successor.#spec?.revision === this.#spec?.revision) return;
    this.#spec = successor.#spec;
    this.#draw();
  }

  fit(): void {
    if (!this.#spec || this.clientWidth === this.#width) return;
    this.#width = this.clientWidth;
    this.graph?.resize(this.#width, this.#spec.height);
  }

  recolor(): void {
    if (this.#spec) this.graph?.updateOptions(colorsOf(this.#spec));
  }

  #draw(): void {
    const spec = this.#spec;
    if (!spec) return;
    this.tabIndex = 0;
    this.role = "group";
    this.ariaLabel = `Chart: ${spec.title}. The arrow keys show its values${spec.zooms ? "; + and - zoom" : ""}.`;
    const rows = spec.rows as dygraphs.Data;
    if (this.graph) {
      this.graph.updateOptions({ ...this.#options(spec), file: rows });
      return;
    }
    const area = element("div", { "aria-hidden": "true" });
    this.replaceChildren(area);
    this.#width = this.clientWidth;
    this.graph = new Dygraph(area, rows, {
      ...this.#options(spec),
      ...(spec.zooms ? {} : { interactionModel: {} }), // so that a finger scrolls the page
      width: this.#width,
      height: spec.height,
      plugins: [new Dygraph.Plugins.Crosshair({ direction: "vertical", strokeStyle: "#888888" })],
    });
  }

  #options(spec: ChartSpec): dygraphs.Options {
    const names = spec.looks.map((_, place) => `s${place}`);
    const series = spec.looks.map(({ width, dash }, place) => [
      names[place],
      { strokeWidth: width ?? 0, strokePattern: dash ?? null, ...spec.options?.series?.[`s${place}`] },
    ]);
    return {
      labels: ["time", ...names],
      ...colorsOf(spec),
      stepPlot: true,
      legend: "never",
      pixelRatio: Math.max(2, devicePixelRatio), // sharp on paper, too
      axisLabelFontSize: 12,
      highlightCircleSize: 0,
      xAxisHeight: 22,
      highlightCallback: (event, _x, _points, row) => this.#showTip(row, event.pageX, event.pageY),
      unhighlightCallback: () => {
        tip.hidden = true;
      },
      ...spec.options,
      series: Object.fromEntries(series),
    };
  }

  #showTip(row: number, pageX: number, pageY: number): void {
    if (!this.#spec) return;
    const lines = this.#spec.readings
      .filter((reading) => reading.text(row))
      .map(({ label, look, text }) =>
        element("div", {}, element("span", {}, look && key(look), label), element("span", {}, text(row))),
      );
    if (lines.length === 0) lines.push(element("div", {}, "no figures"));
    tip.replaceChildren(element("b", {}, this.#spec.heading(row)), ...lines);
    tip.hidden = false;
    const gap = 16;
    const fitsRight = pageX + gap + tip.offsetWidth <= document.documentElement.clientWidth;
    tip.style.left = `${Math.max(0, fitsRight ? pageX + gap : pageX - gap - tip.offsetWidth)}px`;
    tip.style.top = `${pageY + gap}px`;
  }

  #select(row: number | false): void {
    const time = row === false ? undefined : this.#spec?.rows[row]?.[0];
    if (row === false || time === undefined || !this.graph) {
      this.graph?.clearSelection();
      tip.hidden = true;
      return;
    }
    this.#row = row;
    this.graph.setSelection(row);
    const box = this.getBoundingClientRect();
    this.#showTip(row, scrollX + box.left + (this.graph.toDomXCoord(Number(time)) ?? 0), scrollY + box.top);
  }

  #onKey(event: KeyboardEvent): void {
    if (!this.#spec || event.ctrlKey || event.altKey || event.metaKey) return;
    const last = this.#spec.rows.length - 1;
    const row = this.#row < 0 ? last : this.#row;
    const stride = event.shiftKey ? Math.ceil(last / 20) : 1;
    const rows: Record<string, number> = { ArrowLeft: row - stride, ArrowRight: row + stride, Home: 0, End: last };
    const zooms: Record<string, number> = this.#spec.zooms ? { "+": 0.5, "-": 2 } : {};
    const [wanted, factor] = [rows[event.key], zooms[event.key]];
    if (event.key === "Escape") this.#select(false);
    if (wanted !== undefined) this.#select(Math.min(Math.max(wanted, 0), last));
    if (factor !== undefined) this.#zoom(factor, Number(this.#spec.rows[row]?.[0]));
    if (wanted !== undefined) event.preventDefault();
  }

  #zoom(factor: number, centre: number): void {
    if (!this.graph) return;
    const [from, to] = this.graph.xAxisRange();
    const [first, last] = this.graph.xAxisExtremes();
    const half = ((to - from) * factor) / 2;
    this.graph.updateOptions({ dateWindow: [Math.max(first, centre - half), Math.min(last, centre + half)] });
  }
}
customElements.define("time-chart", Chart);

function allCharts(): Chart[] {
  return [...document.querySelectorAll<Chart>("time-chart")];
}

/** Gives all charts of the page one zoom and one cursor. Returns their graphs. */
export function synchronize(drawn: (graph: DygraphClass) => void): DygraphClass[] {
  const graphs = allCharts().flatMap((chart) => chart.graph ?? []);
  for (const graph of graphs) graph.updateOptions({ drawCallback: drawn }, true);
  if (graphs.length > 1) Dygraph.synchronize(graphs, { range: false });
  return graphs;
}

// Paper has another width and always the light colours. No observer runs before a page is printed.
for (const query of ["(prefers-color-scheme: dark)", "print"]) {
  matchMedia(query).addEventListener("change", () => {
    for (const chart of allCharts()) {
      chart.recolor();
      chart.fit();
    }
  });
}
