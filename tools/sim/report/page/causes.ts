// The energy of the run shown by what it was spent on: a bar for each mode, all on one scale.

import { legend } from "../../../../drivers/web/shared/chart";
import { byId, svg } from "../../../../drivers/web/shared/dom";
import { kCauses } from "../../../../drivers/web/shared/energy";
import { data, type Mode } from "./data";
import { energyText, energyUnit } from "./figures";
import { put } from "./format";

const causeName = (cause: string) => kCauses[cause]?.label ?? cause;
const causeColor = (cause: string) => kCauses[cause]?.color ?? "#9b9b9b";

const bar = { left: 110, width: 1000, row: 30, height: 20, roomForText: 45 };

function drawBar(picture: SVGElement, mode: Mode, row: number, scale: number): void {
  const y = row * bar.row;
  picture.append(svg("text", { x: 0, y: y + 15, class: "name" }, mode.name));
  let x = bar.left;
  for (const [cause, joules] of mode.booked ?? []) {
    const width = joules * scale;
    const title = svg("title", {}, `${mode.name}, ${causeName(cause)}: ${energyText(joules)}`);
    picture.append(svg("rect", { x, y, width, height: bar.height, fill: causeColor(cause) }, title));
    if (width > bar.roomForText)
      picture.append(svg("text", { x: x + 5, y: y + 15, class: "part" }, energyText(joules, "")));
    x += width;
  }
}

export function drawCauses(): void {
  const modes = data.modes.filter((mode) => mode.booked);
  if (!modes.length) return;
  byId("causes").hidden = false;
  const total = (mode: Mode) => (mode.booked ?? []).reduce((all, [, joules]) => all + joules, 0);
  const scale = (bar.width - bar.left - 20) / Math.max(...modes.map(total));
  const viewBox = `0 0 ${bar.width} ${modes.length * bar.row}`;
  const picture = svg("svg", { viewBox, role: "img", "aria-label": "Energy by cause" });
  for (const [row, mode] of modes.entries()) drawBar(picture, mode, row, scale);
  put("bars", picture);
  put(
    "causes-note",
    `In ${energyUnit}, of seed ${data.seed}. Every joule is booked to one cause, in the order of the keys.`,
  );

  const booked = modes.flatMap((mode) => mode.booked ?? []);
  const occurs = (cause: string) => booked.some(([name, joules]) => name === cause && joules > 0);
  const causes = [...new Set(booked.map(([cause]) => cause))].filter(occurs);
  put(
    "causes-legend",
    legend(causes.map((cause) => ({ label: causeName(cause), look: { color: causeColor(cause) } }))),
  );
}
