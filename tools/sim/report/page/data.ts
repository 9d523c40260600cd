// The page's data, which page.cpp writes. There, the numbers of a series are differences of neighbours.

import { pageData } from "../../../../drivers/web/shared/dom";

/** One value for each bucket of time. */
export type Series = number[];

export interface Track {
  low: Series;
  mean: Series;
  high: Series;
}

/** In thousandths of a core. */
export interface HostCpu {
  own: Series;
  rest?: Series;
  peak?: Series;
  vms: [vm: number, use: Series][];
}

/** One run. Hosts are in hundredths, and power is in tenths of a watt. */
export interface Shown {
  on: Track;
  watts: Track;
  hostWatts: Series[];
  switchWatts: Series[];
  cpu: HostCpu[];
  moves: [vm: number, source: number, target: number, from: number, to: number][];
}

export type Figures = Record<string, number | null>;
export type Spread = [low: number, median: number, high: number];

export interface Mode {
  name: string;
  command: string;
  runs: Figures[];
  all: Record<string, Spread>;
  reference?: Figures;
  booked?: [cause: string, joules: number][];
  shown?: Shown;
}
export type ShownMode = Mode & { shown: Shown };

export interface Host {
  name: string;
  role: string;
  capacity: number;
}

interface Report {
  scenario: string;
  version: string;
  command: string;
  seed: number;
  reference: string;
  seconds: number;
  /** The seconds for which one value of a series stands. */
  bucket: number;
  hosts: Host[];
  otherHosts: number;
  switches: string[];
  vms: string[];
  otherVms: number;
  modes: Mode[];
}

function addedUp(differences: Series): Series {
  let sum = 0;
  return differences.map((difference) => {
    sum += difference;
    return sum;
  });
}

function addedUpTrack(track: Partial<Track>): Track {
  const mean = addedUp(track.mean ?? []);
  return { mean, low: track.low ? addedUp(track.low) : mean, high: track.high ? addedUp(track.high) : mean };
}

function addedUpHost(host: HostCpu): HostCpu {
  return {
    own: addedUp(host.own),
    rest: host.rest && addedUp(host.rest),
    peak: host.peak && addedUp(host.peak),
    vms: host.vms.map(([vm, use]) => [vm, addedUp(use)]),
  };
}

function addedUpRun(shown: Shown): Shown {
  return {
    on: addedUpTrack(shown.on),
    watts: addedUpTrack(shown.watts),
    hostWatts: shown.hostWatts.map(addedUp),
    switchWatts: shown.switchWatts.map(addedUp),
    cpu: shown.cpu.map(addedUpHost),
    moves: shown.moves,
  };
}

export const data = pageData<Report>();
for (const mode of data.modes) mode.shown &&= addedUpRun(mode.shown);

export const hasSeveralSeeds = data.modes.some((mode) => mode.runs.length > 1);
export const shownModes = data.modes.filter((mode): mode is ShownMode => mode.shown !== undefined);

export function isBaseline(mode: Mode): boolean {
  return mode.name === "none" || mode.name === "ideal";
}

const withHosts = shownModes.filter((mode) => mode.shown.hostWatts.length > 0);
const simulated = withHosts.filter((mode) => !isBaseline(mode));
/** The modes whose single hosts are drawn. A baseline is among them only if nothing else ran. */
export const detailedModes = simulated.length > 0 ? simulated : withHosts;

/** Each series has a value for each row, but the compiler cannot know that. */
export function at(series: Series, row: number): number {
  return series[row] ?? 0;
}
