// Charts of values that were measured in spans of wall-clock time. Time without a span is a gap.

import type { dygraphs } from "dygraphs";
import { Chart, type Look, legend, type Row } from "./chart";
import type { Content } from "./dom";
import { kSecondMs, minuteWithDate } from "./format";

export interface Span {
  from: number;
  until: number;
}

export interface Series<Measured> {
  label: string;
  look: Look;
  value(span: Measured): number;
  /** How much of its colour fills the area under it. None: it is only a line. */
  fill?: number;
}

export interface SeriesChart<Measured extends Span> {
  revision: string;
  title: string;
  height: number;
  range: Span;
  /** The oldest first. */
  spans: Measured[];
  /** The first one is drawn on top. */
  series: Series<Measured>[];
  /** Formats a value with its unit. */
  text(value: number): string;
  /** The axis reaches at least so high, so that noise does not look like load. */
  leastTop: number;
}

/** The width of the labels left of a chart. style.css aligns the timelines with it. */
const kAxisWidth = 62;

// A span that was read later may overlap a little with the one before it, or leave a tiny gap.
function rowsOf<Measured extends Span>({ spans, series, range }: SeriesChart<Measured>) {
  const rows: Row[] = [];
  const spanOfRow: (Measured | undefined)[] = [];
  spans.forEach((span, place) => {
    rows.push([new Date(span.from), ...series.map((one) => one.value(span))]);
    spanOfRow.push(span);
    const next = spans[place + 1];
    if (next && next.from <= span.until + kSecondMs) return;
    rows.push([new Date(Math.max(span.from, Math.min(span.until, range.until))), ...series.map(() => null)]);
    spanOfRow.push(undefined);
  });
  return { rows, spanOfRow };
}

export function seriesChart<Measured extends Span>(chart: SeriesChart<Measured>): Content {
  const { revision, title, height, range, spans, series, text } = chart;
  const { rows, spanOfRow } = rowsOf(chart);
  const highest = Math.max(chart.leastTop, ...series.flatMap((one) => spans.map(one.value)));
  const fills = series.map(({ fill }, place) => [`s${place}`, { fillGraph: Boolean(fill), fillAlpha: fill }]);
  const options: dygraphs.Options = {
    dateWindow: [range.from, range.until],
    valueRange: [0, highest * 1.1],
    series: Object.fromEntries(fills),
    axes: {
      x: { drawGrid: false, pixelsPerLabel: 56 },
      y: { axisLabelWidth: kAxisWidth, pixelsPerLabel: 24, axisLabelFormatter: (value) => text(Number(value)) },
    },
  };
  const readings = series.map(({ label, look, value }) => ({
    label,
    look,
    text: (row: number) => (spanOfRow[row] ? text(value(spanOfRow[row])) : ""),
  }));
  const heading = (row: number) => minuteWithDate(Number(rows[row]?.[0]));
  const looks = series.map((one) => one.look);
  return [legend(series), Chart.of({ revision, title, height, rows, looks, readings, heading, options })];
}
