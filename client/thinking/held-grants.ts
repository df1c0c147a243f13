/** The grants that the running LLM calls of one account hold. `python/ampmesh/thinking/held_grants.py` does the same. */
import { type CallDemand, estimateUnseen, type Grant, isCut } from '../../protocol/budget/grants.ts';
import { addSpending, type Spending } from '../../protocol/budget/spending.ts';
import { thinkingLimits } from '../../protocol/models/thinking.ts';
import { within } from '../connection/index.ts';

interface Holder {
  readonly heardAt: number;
}

interface Held {
  readonly demand: CallDemand;
  readonly grant: Grant;
  readonly sinceMs: number;
}

export class HeldGrants {
  /** The estimates for the calls that have stated no size. */
  unseen: Spending = {};
  readonly #held = new Map<Holder, Held>();
  readonly #cut = new WeakSet<Holder>();

  #released: PromiseWithResolvers<true> | undefined;

  /** Resolves when a grant is released, and at the latest after `ms`. */
  async wait(ms: number): Promise<void> {
    this.#released ??= Promise.withResolvers();
    await within(this.#released.promise, ms);
  }

  wake(): void {
    this.#released?.resolve(true);
    this.#released = undefined;
  }

  /** The holders that are still heard, and what they hold. */
  read(): { readonly count: number; readonly sum: Spending } {
    for (const holder of this.#held.keys()) {
      if (Date.now() > holder.heardAt + thinkingLimits.leaseMs) this.release(holder, false);
    }

    const grants = this.#held.values().map(({ grant }): Spending => grant);
    return { count: this.#held.size, sum: grants.reduce(addSpending, {}) };
  }

  /** `unseen`, if all running calls were given up `afterMs` from now. */
  estimate(afterMs: number): Spending {
    const running = this.#held
      .values()
      .map(({ demand, grant, sinceMs }) => estimateUnseen(demand, grant, Date.now() + afterMs - sinceMs));
    return running.reduce<Spending>(addSpending, this.unseen);
  }

  hold(holder: Holder, demand: CallDemand, grant: Grant): void {
    this.#held.set(holder, { demand, grant, sinceMs: Date.now() });
  }

  /** Notes whether this account's own budget has given a call less than it wanted. */
  noteCut(holder: Holder, wanted: Grant, granted: Grant): void {
    if (isCut(wanted, granted)) this.#cut.add(holder);
    else this.#cut.delete(holder);
  }

  wasCut(holder: Holder): boolean {
    return this.#cut.has(holder);
  }

  /** @param isCounted the call has stated its size, or was not made */
  release(holder: Holder, isCounted: boolean): void {
    const held = this.#held.get(holder);
    if (held === undefined) return;

    const unseen = isCounted ? {} : estimateUnseen(held.demand, held.grant, Date.now() - held.sinceMs);
    this.unseen = addSpending(this.unseen, unseen);
    this.#held.delete(holder);
    this.wake();
  }

  releaseAll(): void {
    for (const holder of this.#held.keys()) this.release(holder, false);
  }
}
