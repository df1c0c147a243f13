/**
 * Limits the runs of one runner that ask the node's operators at once. A node holds only 500 approvals, so unlimited
 * runs would block all others. A run without a slot is still answered through its notes.
 */
import { sleep } from '../../../client/internal.ts';

const slotsMax = 128;

export class ApprovalSlots {
  /** The open questions of each run that has a slot. */
  readonly #questionCounts = new Map<string, number>();
  readonly #waiting = new Set<() => void>();

  /** Whether the run has a slot, or would get one now. */
  hasRoomFor(run: string): boolean {
    return this.#questionCounts.has(run) || this.#questionCounts.size < slotsMax;
  }

  /** Free slots wake the listeners that have waited longest. Returns a function that removes the listener. */
  onFree(wake: () => void): () => void {
    this.#waiting.add(wake);
    return () => void this.#waiting.delete(wake);
  }

  /** Waits for a slot, and holds it during `ask`. */
  async use<Value>(run: string, signal: AbortSignal, ask: () => Promise<Value>): Promise<Value> {
    while (!this.hasRoomFor(run)) await sleep(Infinity, signal, (wake) => this.onFree(wake));
    this.#questionCounts.set(run, (this.#questionCounts.get(run) ?? 0) + 1);

    try {
      return await ask();
    } finally {
      this.#release(run);
    }
  }

  #release(run: string): void {
    const leftCount = this.#questionCounts.get(run)! - 1;
    if (leftCount > 0) return void this.#questionCounts.set(run, leftCount);
    this.#questionCounts.delete(run);

    // A run that was woken earlier may have ended, or gone to another runner, so its slot is offered again.
    for (const wake of [...this.#waiting.values().take(slotsMax - this.#questionCounts.size)]) {
      this.#waiting.delete(wake);
      wake();
    }
  }
}
