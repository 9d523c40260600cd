// Asks the controller for the pool again and again, and knows whether the last answer is current.
//
// Each question is a request of its own. So nothing must be resumed after a restart or an error of a
// proxy, a frozen controller shows as a late answer, and no tab keeps one of the browser's six
// connections for itself.

import { kSecondMs } from "../shared/format";
import type { Pool, Standby } from "./answers";

const kLateMs = 3 * kSecondMs;
const kTimeoutMs = 10 * kSecondMs;
/** A larger pool is asked for half as often. */
const kManyVms = 300;

export async function ask(path: string): Promise<Response> {
  return await fetch(path, { signal: AbortSignal.timeout(kTimeoutMs) });
}

/** A page cannot read what another server answers. But only a leader lets this request succeed. */
async function leads(page: string): Promise<boolean> {
  const request = fetch(`${page}/leads`, { mode: "no-cors", signal: AbortSignal.timeout(kLateMs) });
  return await request.then(
    () => true,
    () => false,
  );
}

export class Connection {
  /** The last answer of a leader, and when it came. */
  pool: Pool | undefined;
  heardAt = 0;
  /** Set while the controller at this address does not lead. */
  standby: Standby | undefined;
  isSilent = false;

  readonly #changed: () => void;
  #pages: string[] = [];
  #wake = () => {};

  constructor(changed: () => void) {
    this.#changed = changed;
    document.addEventListener("visibilitychange", () => this.#wake());
  }

  get isCurrent(): boolean {
    return !this.isSilent && !this.standby;
  }

  async run(): Promise<never> {
    for (;;) {
      const late = setTimeout(() => this.#fellSilent(), kLateMs);
      const answer = await this.#answer().catch(() => undefined);
      clearTimeout(late);
      if (answer) this.#take(answer);
      else this.#fellSilent();
      await this.#pause();
    }
  }

  // A proxy's own error is no JSON of ours.
  async #answer(): Promise<Pool | Standby | undefined> {
    const answer = await (await ask("pool")).json();
    return "hosts" in answer || "standby" in answer ? answer : undefined;
  }

  #take(answer: Pool | Standby): void {
    this.isSilent = false;
    this.#pages = answer.pages;
    if ("standby" in answer) {
      this.standby = answer;
    } else {
      if (this.pool && this.pool.page_version !== answer.page_version) location.reload();
      this.standby = undefined;
      this.pool = answer;
      this.heardAt = Date.now();
    }
    this.#report();
  }

  #fellSilent(): void {
    this.isSilent = true;
    this.standby = undefined;
    this.#report();
  }

  // A fault while drawing must not end the questions, or old data would look current.
  #report(): void {
    queueMicrotask(this.#changed);
    if (!this.isCurrent) void this.#followLeader();
  }

  /** A page that came through a tunnel, or through a proxy on another port, stays where it is. */
  async #followLeader(): Promise<void> {
    if (["localhost", "127.0.0.1", "[::1]"].includes(location.hostname)) return;
    for (const page of this.#pages) {
      const isCandidate = page !== location.origin && new URL(page).port === location.port;
      if (isCandidate && (await leads(page)) && !this.isCurrent) location.replace(`${page}/${location.hash}`);
    }
  }

  // A hidden tab still shows the alerts in its title.
  async #pause(): Promise<void> {
    const visibleSeconds = (this.pool?.vms.length ?? 0) > kManyVms ? 2 : 1;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#wake = resolve;
    setTimeout(resolve, (document.hidden ? 10 : visibleSeconds) * kSecondMs);
    await promise;
  }
}
