/** The local agents that cache what they know about others, and wait for one notice that it has changed. */
import type { Did } from '../../../protocol/brand.ts';

export class DirectoryWatchers {
  #waiting: Map<Did, () => void> | undefined;

  get isEmpty(): boolean {
    return this.#waiting === undefined;
  }

  /** Calls `notify` once, when a capability, a verdict or a worker's health changes, or an agent is available again. */
  once(agent: Did, notify: () => void): void {
    this.#waiting = (this.#waiting ?? new Map()).set(agent, notify);
  }

  notify(): void {
    const waiting = this.#waiting?.values() ?? [];
    this.#waiting = undefined;
    for (const notify of waiting) notify();
  }
}
