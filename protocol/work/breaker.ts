import { BoundedMap } from '../collections/bounded.ts';

/**
 * A circuit breaker that stops a requester from giving work to a failing agent. Clients and the node's ranking share
 * it.
 */
export const breakerLimits = { failureCount: 5, openMs: 60_000 } as const;

const pairsMax = 4_096;

/** Counts consecutive failures per requester and agent, so that one requester's bad tasks do not block others. */
export class Breakers {
  readonly #failures = new BoundedMap<string, { readonly count: number; readonly atMs: number }>(pairsMax);

  note(asker: string, agent: string, hasFailed: boolean, atMs: number): void {
    const key = `${asker} ${agent}`;
    const count = (this.#failures.get(key)?.count ?? 0) + 1;
    this.#failures.delete(key);
    if (hasFailed) this.#failures.set(key, { count, atMs });
  }

  /**
   * Whether the breaker is open. After `openMs` the breaker is half-open: one failure reopens it, and a success
   * closes it.
   */
  isOpen(asker: string, agent: string, atMs: number): boolean {
    const last = this.#failures.size === 0 ? undefined : this.#failures.get(`${asker} ${agent}`);
    return (
      last !== undefined &&
      last.count >= breakerLimits.failureCount &&
      atMs - last.atMs < breakerLimits.openMs
    );
  }
}
