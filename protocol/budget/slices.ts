/**
 * A holder that makes many LLM calls leases a slice of a ledger, and spends inside it without asking. Each request states the
 * holder's whole position, so a request that is repeated or lost does no harm, and a successor adopts the lease by reading it.
 */
import * as z from 'zod';
import {
  addSpending,
  costRounding,
  findExcess,
  findRemainder,
  maxSpending,
  type Spending,
} from './spending.ts';
import { awaitedMs, type Tally } from './tally.ts';

const amount = z.number().min(0).max(1e16).exactOptional();
export const spendingForm = z.object({ calls: amount, tokens: amount, cost: amount });

/** All amounts are totals since the holder's first request. */
export const sliceRequestForm = z.object({
  /** A request changes nothing unless this is higher than the last one. So 0 only reads. */
  serial: z.int().min(0),
  limit: spendingForm,
  used: spendingForm.optional(),
  /** With what running calls may still use. The holder keeps this much in any case. */
  uses: spendingForm.optional(),
  /**
   * The holder gets this whole amount or nothing, unless no other holder can give anything back. In that case the
   * holder gets the remainder.
   */
  needs: spendingForm.optional(),
  /** The share of the remaining budget that it wants on top. */
  spare: z.number().min(0).max(1).optional(),
});
export type SliceRequest = z.infer<typeof sliceRequestForm>;

/** What a ledger remembers of a holder, beside its hold. */
export interface HolderState {
  readonly serial: number;
  readonly used: Spending;
}

export interface Slice extends HolderState {
  /** The most that the holder's total may reach. */
  readonly ceiling: Spending;
  /**
   * `held`: other holders have the amount that this holder needs. `last`: the budget does not have that much, and
   * the slice is all that is left.
   */
  readonly state: 'open' | 'held' | 'last';
  /** What all holders together have spent. */
  readonly spent: Spending;
}

export const newHolder: HolderState = { serial: 0, used: {} };

/** Counts what the holder has used since `earlier`, and replaces its hold. */
export function leaseIn(
  tally: Tally,
  holder: string,
  earlier: HolderState,
  request: SliceRequest,
  nowMs: number,
): Slice {
  const { serial, limit, uses = {}, needs = {}, spare = 0 } = request;
  if (serial <= earlier.serial) {
    const ceiling = addSpending(earlier.used, tally.holds[holder]?.amount ?? {});
    return { ...earlier, ceiling, state: 'open', spent: tally.spent };
  }

  const used = maxSpending(earlier.used, request.used ?? {});
  tally.spent = addSpending(tally.spent, findExcess(used, earlier.used));
  delete tally.holds[holder];

  const others = Object.values(tally.holds);
  const free = findRemainder(limit, others.map(({ amount }) => amount).reduce(addSpending, tally.spent));
  const needed = findExcess(needs, used);
  const lacking = listKinds(free).filter((kind) => (needed[kind] ?? 0) > free[kind]! + costRounding);
  const mayReturn = others.some(
    ({ amount, atMs }) => nowMs - atMs < awaitedMs && lacking.some((kind) => amount[kind]! > costRounding),
  );

  const granted = mayReturn ? {} : findGrant(free, needed, spare);
  const held = findExcess(maxSpending(findExcess(uses, used), granted), {});
  if (listKinds(held).length > 0) tally.holds[holder] = { amount: held, atMs: nowMs };

  const lack = mayReturn ? 'held' : 'last';
  const state = lacking.length === 0 ? 'open' : lack;
  return { serial, used, ceiling: addSpending(used, held), state, spent: tally.spent };
}

/** The answer for a holder that has no keepers to ask, and so counts for itself. */
export function leaseAlone(request: SliceRequest): Slice {
  return leaseIn({ spent: {}, holds: {} }, '', newHolder, request, 0);
}

function findGrant(free: Spending, needed: Spending, spare: number): Spending {
  const granted = listKinds(free).map((kind) => {
    const base = Math.min(needed[kind] ?? 0, free[kind]!);
    const extra = spare * (free[kind]! - base);
    return [kind, base + (kind === 'cost' ? extra : Math.floor(extra))];
  });
  return Object.fromEntries(granted);
}

const listKinds = (spending: Spending) => Object.keys(spending) as (keyof Spending)[];
