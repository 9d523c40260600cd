// The times, colours and names of a simulation, the same all over the page.

import { key, type Look } from "../../../../drivers/web/shared/chart";
import { byId } from "../../../../drivers/web/shared/dom";
import { data, type Host, type Mode } from "./data";

const two = (value: number) => String(value).padStart(2, "0");

// Seconds as the run is long: 85, or 3:05:00.
export function clock(seconds: number): string {
  if (data.seconds <= 1200) return `${seconds}`;
  const h = Math.floor(seconds / 3600);
  const m = Math.floor(seconds / 60) % 60;
  const s = Math.floor(seconds % 60);
  return h || data.seconds > 3600 ? `${h}:${two(m)}${s ? `:${two(s)}` : ""}` : `${m}:${two(s)}`;
}
const clockUnit = data.seconds > 3600 ? "h:mm" : "m:ss";
export const timeUnit = data.seconds <= 1200 ? "s" : clockUnit;

// Okabe and Ito's colours; widths and dots tell the modes in black and white, too.
const modeLooks: Record<string, Look> = {
  none: { color: "#8a8a8a", width: 1.5 },
  ideal: { color: "var(--ink)", dash: [2, 2], width: 1.5 },
  auto: { color: "#009e73", width: 3, dash: [9, 3] },
  postcopy: { color: "#0072b2", width: 3 },
  precopy: { color: "#d55e00", width: 1.6 },
};
const moreLooks: Look[] = [
  { color: "#cc79a7", width: 2 },
  { color: "#e69f00", width: 2, dash: [6, 3] },
  { color: "#56b4e9", width: 2, dash: [8, 3, 2, 3] },
];

export function modeLook(mode: Mode): Look {
  const others = data.modes.filter((other) => !modeLooks[other.name]);
  return modeLooks[mode.name] ?? moreLooks[others.indexOf(mode) % moreLooks.length] ?? { color: ownColor };
}

export const modeKey = (mode: Mode) => key(modeLook(mode));

// Paul Tol's "muted": nine that a colour-blind eye can tell apart, and greys for what has no name.
const vmColors = ["#cc6677", "#332288", "#ddcc77", "#117733", "#88ccee", "#882255", "#44aa99", "#999933", "#aa4499"];
export const vmColor = (vm: number) => vmColors[vm] ?? "#6b6b6b";
export const ownColor = "#9b9b9b";
export const restColor = "#cfcfcf";
export const switchColor = (place: number) => (place % 2 ? "#bdbdbd" : "#8a8a8a");

// The first and the last hue: warehouse nodes are brown, and server nodes go from green to violet.
const hueRanges = { warehouse: [25, 50], server: [150, 290] } as const;

// Each host has a hue of its own, and neighbours differ in lightness.
export function hostColor(place: number): string {
  const host = data.hosts[place];
  if (!host) return "#d9e6ef";
  const roleOf = (one: Host) => (one.role === "warehouse" ? "warehouse" : "server");
  const alike = data.hosts.filter((other) => roleOf(other) === roleOf(host));
  const [first, last] = hueRanges[roleOf(host)];
  const rank = alike.indexOf(host);
  const hue = first + ((last - first) * (rank + 0.5)) / alike.length;
  return `hsl(${Math.round(hue)} 55% ${rank % 2 ? 72 : 40}%)`;
}

export const hostName = (place: number) => data.hosts[place]?.name ?? `${data.otherHosts} other hosts`;

export const put = (id: string, ...children: (Node | string)[]) => byId(id).append(...children);

// A step of 1, 2 or 5 times a power of ten that cuts the span into at most so many parts.
export function niceStep(span: number, most: number): number {
  const raw = span / most;
  const power = 10 ** Math.floor(Math.log10(raw));
  return [1, 2, 5].map((factor) => factor * power).find((step) => step >= raw) ?? 10 * power;
}
