// Bars under a chart that show where a VM ran, or in which state a host was.

import { type Content, element, svg } from "../shared/dom";
import { duration } from "../shared/format";
import type { Span } from "../shared/series";
import type { Stay } from "./answers";

function spansByPlace(stays: Stay[], range: Span): Map<string, Span[]> {
  const spans = stays.map((stay, place) => ({
    where: stay.where,
    from: Math.max(stay.from_ms, range.from),
    until: Math.min(stays[place + 1]?.from_ms ?? range.until, range.until),
  }));
  return Map.groupBy(
    spans.filter((span) => span.where && span.until > span.from),
    (span) => span.where,
  );
}

/** One row for each host or state, with its total time. `label` names the row. */
export function timeline(stays: Stay[], range: Span, label: (where: string) => Content): HTMLElement {
  const share = (ms: number) => `${((100 * ms) / (range.until - range.from)).toFixed(2)}%`;
  const rows = [...spansByPlace(stays, range)].map(([where, spans]) => {
    const total = spans.reduce((sum, span) => sum + span.until - span.from, 0);
    const bars = spans.map(({ from, until }) =>
      svg("rect", { x: share(from - range.from), width: share(until - from), height: "100%" }),
    );
    return element(
      "li",
      {},
      label(where),
      element("span", { class: "note" }, ` for ${duration(total)}`),
      svg("svg", { "aria-hidden": "true" }, bars),
    );
  });
  return element("ul", { class: "timeline" }, rows);
}
