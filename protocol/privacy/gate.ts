/** The decision on a request, together with each person's daily budget. Folders, agents and queues each have one gate. */
import { type Decision, decide, deny, type Resource } from './decide.ts';
import type { Identity } from './identity.ts';

/** The requests of one UTC day, by person. Clients without a person count for their machine. */
export interface DailyUsage {
  readonly day: number;
  readonly counts: Readonly<Record<string, number>>;
}

/** Where a gate keeps its counts, so that a restart does not renew the budgets. */
export interface UsageStore {
  load(): DailyUsage | undefined;
  save(usage: DailyUsage): void;
}

/** A row of a node's access log. */
export interface RequestRow {
  /** The start of the hour, in Unix ms. */
  readonly at: number;
  readonly kind: 'agent' | 'queue' | 'model';
  readonly name: string;
  readonly action: string;
  readonly person?: string | undefined;
  /** The node that the requests came from. */
  readonly node?: string | undefined;
  /** The name that this node chose for itself. */
  readonly machine?: string | undefined;
  /** All requests, including the refused ones. */
  readonly count: number;
  readonly refusedCount: number;
}

const dayMs = 86_400_000;

export class Gate {
  readonly #store: UsageStore;

  constructor(store: UsageStore) {
    this.#store = store;
  }

  /**
   * Decides on `count` requests, and charges them if they are allowed. With a `count` of 0, it tells whether one
   * more request would be allowed.
   */
  pass(who: Identity, resource: Resource, atMs: number, count = 1): Decision {
    const decision = decide(who, 'use', resource);
    if (!decision.isAllowed || resource.daily === undefined) return decision;

    const day = Math.floor(atMs / dayMs);
    const stored = this.#store.load();
    const counts = stored?.day === day ? stored.counts : {};
    // A machine can make any number of keys, so a key alone gets no budget of its own.
    const holder = `for ${who.person ?? who.machineOwner ?? who.node}`;
    const used = counts[holder] ?? 0;
    if (used + Math.max(1, count) > resource.daily) return deny('daily-budget');

    if (count > 0) this.#store.save({ day, counts: { ...counts, [holder]: used + count } });
    return decision;
  }
}
