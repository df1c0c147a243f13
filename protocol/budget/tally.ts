/**
 * The ledger of one budget in one period: what is spent, and what its holders have leased. Together they never pass the limit.
 * The keepers store it if the budget outlives a process. `python/ampmesh/protocol/tally.py` has the part for single calls.
 */
import { decideGrant, type Grant, smallestCall } from './grants.ts';
import { addSpending, findRemainder, type Spending } from './spending.ts';

export interface Tally {
  spent: Spending;
  /** What each holder has leased and not yet spent. That of a lost holder stays, so a crash never makes room. */
  readonly holds: Record<string, { readonly amount: Spending; readonly atMs: number }>;
}

export interface HoldRequest {
  readonly id: string;
  readonly limit: Spending;
  /** Absent for a call whose size nobody can cap. */
  readonly wants?: Grant | undefined;
}

export type HoldAnswer =
  | { readonly state: 'open'; readonly grant: Grant }
  | { readonly state: 'held' }
  | { readonly state: 'used-up'; readonly kind: keyof Spending };

/** Nobody waits for an older hold, because its holder may have crashed. */
export const awaitedMs = 120_000;
/** The oldest of any more counts as spent. */
const holdsMax = 1_000;

/** Leases the grant of one LLM call. A repetition gets the same answer. */
export function holdIn(tally: Tally, { id, limit, wants }: HoldRequest, nowMs: number): HoldAnswer {
  if (Object.hasOwn(tally.holds, id)) return toOpen(tally.holds[id]!.amount);

  const holds = Object.values(tally.holds);
  const free = findRemainder(limit, holds.map(({ amount }) => amount).reduce(addSpending, tally.spent));
  if ((free.calls ?? 1) < 1) return { state: 'used-up', kind: 'calls' };

  const isHeld = holds.some(
    ({ amount, atMs }) => amount.tokens! > smallestCall.tokens && nowMs - atMs < awaitedMs,
  );
  const grant = decideGrant(wants ?? smallestCall, { free, isHeld });
  if (grant === 'held') return { state: grant };
  if (grant === 'used-up') return { state: grant, kind: (free.tokens ?? 1) < 1 ? 'tokens' : 'cost' };

  tally.holds[id] = { amount: { ...grant, calls: 1 }, atMs: nowMs };
  const [oldest] = Object.entries(tally.holds);
  if (holds.length >= holdsMax) settleIn(tally, oldest![0], oldest![1].amount);
  return toOpen(grant);
}

/** Replaces a hold by what its call has used. A repetition changes nothing. */
export function settleIn(tally: Tally, id: string, used: Spending): void {
  if (!Object.hasOwn(tally.holds, id)) return;

  delete tally.holds[id];
  tally.spent = addSpending(tally.spent, used);
}

const toOpen = ({ calls: _, ...grant }: Spending): HoldAnswer => ({ state: 'open', grant });
