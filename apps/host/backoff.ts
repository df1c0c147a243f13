/** The restart policy of processes, and of the parts inside them. */
import { AmpError } from '../../protocol/errors.ts';

export interface CrashHistory {
  readonly restartCount: number;
  readonly lastCrash: { readonly reason: string; readonly atMs: number } | undefined;
}

/** A run of this length shows that the cause of earlier crashes is gone. */
export const stableMs = 60_000;
const delayMs = { first: 500, max: 30_000 };
/** With this many crashes in a row, a part counts as failing even while it runs. */
export const crashLoopCount = 3;
export const notResponding = 'Its process does not respond.';

export class Backoff {
  #startedAtMs = performance.now();
  #isRunning = false;
  #inRow = 0;
  #total = 0;
  #last: CrashHistory['lastCrash'];

  started(): void {
    this.#startedAtMs = performance.now();
    this.#isRunning = true;
  }

  /** Returns how long to wait before the next start. */
  crashed(reason: string): number {
    this.#inRow = this.crashesInRow + 1;
    this.#total += 1;
    this.#isRunning = false;
    this.#last = { reason, atMs: Date.now() };
    return Math.min(delayMs.max, delayMs.first * 2 ** (this.#inRow - 1));
  }

  /** The cause was probably removed, for example by a change of the settings. */
  forgive(): void {
    this.#inRow = 0;
  }

  get crashesInRow(): number {
    return this.#isRunning && performance.now() - this.#startedAtMs > stableMs ? 0 : this.#inRow;
  }

  get history(): CrashHistory {
    return { restartCount: this.#total, lastCrash: this.#last };
  }
}

/** The description of an error, without its code and general advice. */
export function describeFailure(error: unknown): string {
  if (error instanceof AmpError) return error.what;
  return error instanceof Error ? error.message : String(error);
}
