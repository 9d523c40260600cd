// The answers that only some views need. A view asks for them while it is drawn, and is drawn again
// when the first one for a path has come. A later one waits for the next drawing, which follows
// within two seconds, because each drawing of a large pool costs the browser much CPU.

import { ask } from "./connection";

const kNotFound = 404;

interface Entry {
  answer?: unknown;
  /** Of the answer. */
  revision?: string;
  isLoading: boolean;
}

export class Details {
  readonly #arrived: () => void;
  #entries = new Map<string, Entry>();
  #wanted = new Map<string, string>();

  constructor(arrived: () => void) {
    this.#arrived = arrived;
  }

  /** The last answer for this path, if there is one. A new `revision` asks again. */
  get<Answer>(path: string, revision: string | number): Answer | undefined {
    this.#wanted.set(path, String(revision));
    return this.#entries.get(path)?.answer as Answer | undefined;
  }

  /** Call it after each drawing. Forgets what the view did not want, and asks for what is outdated. */
  refresh(mayAsk: boolean): void {
    const entries = new Map<string, Entry>();
    for (const [path, revision] of this.#wanted) {
      const entry = this.#entries.get(path) ?? { isLoading: false };
      entries.set(path, entry);
      if (mayAsk && !entry.isLoading && entry.revision !== revision) void this.#load(path, revision, entry);
    }
    this.#entries = entries;
    this.#wanted = new Map();
  }

  // After a failure, the next answer about the pool leads to another try. "Not found" is an answer.
  async #load(path: string, revision: string, entry: Entry): Promise<void> {
    const isFirst = entry.revision === undefined;
    entry.isLoading = true;
    try {
      const response = await ask(path);
      if (!response.ok && response.status !== kNotFound) return;
      entry.answer = response.ok ? await response.json() : undefined;
      entry.revision = revision;
    } catch {
      return;
    } finally {
      entry.isLoading = false;
    }
    if (isFirst) this.#arrived();
  }
}
