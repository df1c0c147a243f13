/** The state that a coalition's requester stores, so that it can resume after a restart. */

import type { MessageId } from '../../../protocol/brand.ts';
import type { Ceiling } from '../../../protocol/budget/index.ts';
import { leaderlessLeases } from '../../../protocol/coalition/asker.ts';
import type { WorkItem } from '../../../protocol/coalition/index.ts';
import { lostAfterMs } from '../../../protocol/machines/liveness.ts';
import { type AgentStore, makeId } from '../../connection/index.ts';
import type { CoalitionInit, ItemResult } from './coalition-types.ts';
import type { Hired } from './hired-seat.ts';

export const callBucket = 'coalition-call';

export const resultBucket = 'coalition-result';

/** The call's parameters, which a restart needs in addition to the state machine's own state. */
export interface SavedCall {
  readonly coalition: MessageId;
  readonly goal: string;
  readonly items: readonly WorkItem[];
  readonly budget: Ceiling;
  readonly sizeMax: number;
  readonly formingMs: number;
  readonly leaseMs: number;
  readonly itemMs: number;
  readonly endsAt: number;
  readonly depth: number;
  readonly policy: Readonly<Record<string, unknown>> | undefined;
  readonly replaceWhen?: CoalitionInit['replaceWhen'] | undefined;
  /** By bidder: the time by which a part is judged late, or 0 to compare it with its peers. */
  readonly promisedMs?: Readonly<Record<string, number>>;
  readonly leaderlessMs?: number;
  /** The plain agents that work through the requester's own seat. */
  readonly hired?: Hired | undefined;
}

export function toCall(init: CoalitionInit, travelMs: number): SavedCall {
  const items = init.skills.map((one) => ({
    task: makeId(),
    ...(typeof one === 'string' ? { skill: one } : one),
  }));
  const { replaceWhen, endMs = 300_000 } = init;
  const leaseMs = init.leaseMs ?? 5_000 + travelMs;
  // The lease must outlast the verdict, but leave a substitute half of the time.
  const longLeaseMs = Math.max(leaseMs, Math.floor(Math.min(lostAfterMs + leaseMs, endMs / 2)));
  return {
    coalition: makeId(),
    goal: init.goal,
    items,
    budget: init.budget ?? {},
    sizeMax: init.sizeMax ?? items.length,
    formingMs: (init.formingMs ?? 3_000) + travelMs,
    leaseMs: replaceWhen === 'lost' ? (init.leaseMs ?? longLeaseMs) : leaseMs,
    leaderlessMs: leaderlessLeases * leaseMs,
    replaceWhen,
    itemMs: init.itemMs ?? 60_000,
    endsAt: Date.now() + endMs,
    depth: init.depth ?? 0,
    policy: init.policy,
  };
}

export function loadResults(store: AgentStore, { coalition }: SavedCall): Map<string, ItemResult> {
  const rows = store.keys(resultBucket).filter((key) => key.startsWith(`${coalition}/`));
  const results = rows.map((key) => JSON.parse(store.load(resultBucket, key)!) as ItemResult);
  return new Map(results.map((result) => [`${result.task}/${result.fencing}`, result]));
}
