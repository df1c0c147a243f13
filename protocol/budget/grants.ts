/**
 * Makes a limit of tokens or cost strict. A call to a shared model asks for the most that it can use, holds that grant
 * while it runs, and its serving node caps the answer to it. `python/ampmesh/protocol/grants.py` does the same.
 */
import * as z from 'zod';
import { costRounding, type Spending } from './spending.ts';

const amount = z.number().min(0).max(1e15);

/** The most that one LLM call may use. */
export const grantForm = z.object({ tokens: amount.exactOptional(), cost: amount.exactOptional() });
export type Grant = z.infer<typeof grantForm>;

/** What a call asks for. `promptTokens` is an estimate of its prompt alone. */
export const demandForm = z.object({ tokens: amount, cost: amount, promptTokens: amount });
export type CallDemand = z.infer<typeof demandForm>;

/** The remainder of a budget in the kinds that it limits, beside the grants that running calls hold. */
export interface Room {
  readonly free: Spending;
  /** A running call may give some of its grant back. */
  readonly isHeld: boolean;
}

/** The size of any other call is known only afterwards, so it may start while this much is left. */
export const smallestCall = { calls: 1, tokens: 1, cost: 1e-6 } as const;
/** A call that states no size, because it was cancelled or lost, is taken to have written at this rate. */
export const unseenTokensPerSecond = 100;
/** Until one call of a batch has shown its size, a call that nobody can cap needs the whole budget, and so runs alone. */
export const unknownCall = { tokens: 1e15, cost: 1e15, promptTokens: 0 } as const;
/** If such a call is lost, it counts with this share of the remaining budget. A night's batch has at least a hundred calls. */
export const unknownCallShare = 0.01;

const kinds = ['tokens', 'cost'] as const;

/** A call that does not fit waits for the running calls. It then gets the rest of the budget, and runs alone. */
export function decideGrant(wanted: Grant, { free, isHeld }: Room): Grant | 'held' | 'used-up' {
  const leftOf = (kind: keyof Grant) => (free[kind] ?? Infinity) + costRounding;
  if (kinds.every((kind) => (wanted[kind] ?? 0) <= leftOf(kind))) return narrowGrant(wanted, {});
  if (isHeld) return 'held';
  return kinds.some((kind) => leftOf(kind) < smallestCall[kind]) ? 'used-up' : narrowGrant(wanted, free);
}

/** The smaller amount of each kind. */
export function narrowGrant(a: Grant, b: Grant): Grant {
  const named = kinds.filter((kind) => (a[kind] ?? b[kind]) !== undefined);
  return Object.fromEntries(named.map((kind) => [kind, Math.min(a[kind] ?? Infinity, b[kind] ?? Infinity)]));
}

export const isCut = (wanted: Grant, granted: Grant) =>
  kinds.some((kind) => (granted[kind] ?? Infinity) < (wanted[kind] ?? 0));

export const isUnknownCall = ({ tokens = 0 }: Grant) => tokens >= unknownCall.tokens;

/** What a budget counts for a call that has run for `ms`, and states no size. */
export function estimateUnseen(demand: CallDemand, granted: Grant, ms: number): Grant {
  // The clock may have been set back during the call.
  const seconds = Math.max(0, ms) / 1_000;
  const tokens = demand.promptTokens + Math.ceil(seconds * unseenTokensPerSecond);
  const cost = demand.cost * Math.min(1, tokens / Math.max(1, demand.tokens));
  const costMax = isUnknownCall(demand) ? unknownCallShare * (granted.cost ?? Infinity) : Infinity;
  return narrowGrant({ tokens, cost: Math.min(cost, costMax) }, granted);
}
