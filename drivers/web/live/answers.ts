// What the controller answers. tools/daemon/live_page.h lists the paths. CPU is in thousandths of a core.

export type Actor = "vm" | "host" | "pool" | "migration";

export interface Vm {
  id: string;
  name: string;
  host: string;
  state: string;
  target?: string;
  cpu?: number;
  wait?: number;
  vcpus?: number;
  kib: number;
  note?: string;
}

export interface Host {
  name: string;
  state: string;
  for_ms: number;
  powers_off: boolean;
  maintenance: boolean;
  cpu?: number;
  capacity: number;
  given_kib: number;
  needed_kib: number;
  limit_kib: number;
  mw?: number;
  metered: boolean;
  note?: string;
}

export interface Alert {
  actor: Actor;
  id: string;
  name: string;
  for_ms: number;
  text: string;
  command: string;
}

/** All of a dry run so far. */
export interface Savings {
  covered_s: number;
  all_awake_j: number;
  limits: { text: string; lasted_s: number }[];
  projection_text?: string;
  other?: { reclaim: boolean; saved_j: number; donors: string[] };
}

export interface Pool {
  pool: string;
  state: "leading" | "held" | "not_leading" | "paused";
  why?: string;
  dry_run: boolean;
  simulated: boolean;
  used_mw: number;
  all_awake_mw: number;
  alerts: Alert[];
  notes: string[];
  hosts: Host[];
  vms: Vm[];
  wall_ms: number;
  page_version: string;
  /** The pages of all controllers. */
  pages: string[];
  tail_size: number;
  savings?: Savings;
  would_sleep: string[];
}

export interface Standby {
  standby: string;
  pages: string[];
}

export interface ExplanationLine {
  about: string;
  why: string;
  clears_in_ms?: number;
}

export interface Explanation {
  lines: ExplanationLine[];
  rules?: ExplanationLine[];
}

export interface Move {
  source: string;
  target?: string;
  state: "waiting" | "moving" | "stranded" | "moved" | "stayed" | "gone";
  method?: string;
  last: string;
}

export interface Activity {
  at_ms: number;
  actor: Actor;
  id: string;
  name: string;
  from: string;
  to: string;
  text: string;
  move?: Move;
}

export interface Stay {
  from_ms: number;
  where: string;
}

export interface Load {
  ago_ms: number;
  length_ms: number;
  cpu_mcores: number;
  cpu_wait_mcores: number;
}

export interface Past {
  wall_ms: number;
  activities: Activity[];
  stays: Stay[];
  vm?: { loads: Load[]; threshold_mcores?: number };
}
