/** When an asker stops giving work to an agent, and when it tries again. The same for a client and for its node's ranking. */
export const breakerLimits = { failureCount: 5, openMs: 60_000 } as const;

const pairsMax = 4_096;

/** Failures in a row, for each asker and agent: nobody's bad tasks close an agent to others. */
export class Breakers {
  readonly #failures = new Map<string, { readonly count: number; readonly atMs: number }>();

  note(asker: string, agent: string, hasFailed: boolean, atMs: number): void {
    const key = `${asker} ${agent}`;
    const count = (this.#failures.get(key)?.count ?? 0) + 1;
    this.#failures.delete(key);
    if (hasFailed) this.#failures.set(key, { count, atMs });
    if (this.#failures.size > pairsMax) this.#failures.delete(this.#failures.keys().next().value!);
  }

  /** After its time one more failure opens it again; a result closes it. */
  isOpen(asker: string, agent: string, atMs: number): boolean {
    const last = this.#failures.size === 0 ? undefined : this.#failures.get(`${asker} ${agent}`);
    return (
      last !== undefined &&
      last.count >= breakerLimits.failureCount &&
      atMs - last.atMs < breakerLimits.openMs
    );
  }
}
