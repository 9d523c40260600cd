// Numbers and times, the same on all pages. Times are in the browser's time zone.

export const kSecondMs = 1000;
export const kMinuteMs = 60 * kSecondMs;
export const kHourMs = 60 * kMinuteMs;
export const kDayMs = 24 * kHourMs;

const kThinSpace = "\u202f";
const kMinus = "\u2212";
const kJoulesPerWh = 3600;
const kKibPerGib = 1024 * 1024;

export function number(value: number, digits = 0): string {
  const [integer = "", fraction] = Math.abs(value).toFixed(digits).split(".");
  const grouped = integer.replace(/\B(?=(\d{3})+$)/g, kThinSpace);
  const sign = Number(value.toFixed(digits)) < 0 ? kMinus : "";
  return sign + grouped + (fraction ? `.${fraction}` : "");
}

/** Joins them so that no line breaks between them. */
export function withUnit(value: string, unit: string): string {
  return unit ? `${value}\u00a0${unit}` : value;
}

/** The digits after the point that give three in all. */
export function digitsFor(value: number): number {
  if (Math.abs(value) >= 100) return 0;
  return Math.abs(value) >= 10 ? 1 : 2;
}

export function count(amount: number, word: string): string {
  return withUnit(number(amount), amount === 1 ? word : `${word}s`);
}

export function percent(part: number, whole: number): string {
  return whole > 0 ? withUnit(number((100 * part) / whole), "%") : "–";
}

export function watts(value: number): string {
  if (Math.abs(value) < 1000) return withUnit(number(value), "W");
  return withUnit(number(value / 1000, digitsFor(value / 1000)), "kW");
}

function energyScale(like: number): { joules: number; unit: string; digits: number } {
  const inKwh = Math.abs(like) >= 1000 * kJoulesPerWh;
  const joules = inKwh ? 1000 * kJoulesPerWh : kJoulesPerWh;
  return { joules, unit: inKwh ? "kWh" : "Wh", digits: digitsFor(like / joules) };
}

/** `like`: the energy that chooses the unit and the digits, so that a column has the same ones. */
export function energyParts(joules: number, like = joules): [value: string, unit: string] {
  const scale = energyScale(like);
  return [number(joules / scale.joules, scale.digits), scale.unit];
}

/** The joules that energy() shows for these. */
export function roundedEnergy(joules: number, like: number): number {
  const scale = energyScale(like);
  return Number((joules / scale.joules).toFixed(scale.digits)) * scale.joules;
}

export function energy(joules: number, like = joules): string {
  return withUnit(...energyParts(joules, like));
}

export function cores(mcores: number): string {
  return number(mcores / 1000, 2);
}

/** In GiB, without the unit. */
export function gib(kib: number): string {
  return number(kib / kKibPerGib, kib < 100 * kKibPerGib ? 1 : 0);
}

export function duration(ms: number): string {
  if (ms < 2 * kMinuteMs) return withUnit(number(Math.floor(ms / kSecondMs)), "s");
  if (ms < 2 * kHourMs) return withUnit(number(Math.floor(ms / kMinuteMs)), "min");
  return ms < 2 * kDayMs ? count(Math.round(ms / kHourMs), "hour") : count(Math.round(ms / kDayMs), "day");
}

const kClock = new Intl.DateTimeFormat("en-GB", { timeStyle: "medium" });
const kShortClock = new Intl.DateTimeFormat("en-GB", { timeStyle: "short" });
const kDay = new Intl.DateTimeFormat("en-GB", { weekday: "short", day: "numeric", month: "short" });

/** The time of day, and the date unless that is today. */
export function moment(ms: number): string {
  const isToday = new Date(ms).toDateString() === new Date().toDateString();
  return isToday ? kClock.format(ms) : `${kDay.format(ms)}, ${kClock.format(ms)}`;
}

export function minuteWithDate(ms: number): string {
  return `${kDay.format(ms)}, ${kShortClock.format(ms)}`;
}

export function minute(ms: number): string {
  return kShortClock.format(ms);
}

/** Joins with commas and a last "and". */
export function listed(parts: string[]): string {
  return new Intl.ListFormat("en-GB").format(parts);
}
