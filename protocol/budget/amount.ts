/** Amounts of the resources that agents consume, as bids and results state them. */
import * as z from 'zod';

/** No amount may reach 2^52, so that the sum of two is still exact. */
export const amountMax = 2 ** 52 - 1;

const count = z.int().min(0).max(amountMax);

/**
 * An amount spent, granted or requested. `timeMs` is agent time summed over workers, not wall-clock time, so all fields
 * add up across a team. `moneyMicros` is in millionths of the mesh's currency.
 */
export const amountSchema = z.strictObject({
  tokens: count,
  moneyMicros: count,
  timeMs: count,
  /** Number of LLM calls. Absent if calls are not counted. */
  calls: count.optional(),
});

/** Upper limits per resource. An absent field means unlimited. */
export const ceilingSchema = z.strictObject({
  tokens: count.optional(),
  moneyMicros: count.optional(),
  timeMs: count.optional(),
  calls: count.optional(),
});

export type Amount = Readonly<z.infer<typeof amountSchema>>;
export type Ceiling = Readonly<z.infer<typeof ceilingSchema>>;

export const amountKinds = ['tokens', 'moneyMicros', 'timeMs'] as const;
export type AmountKind = (typeof amountKinds)[number];

export const nothing: Amount = Object.freeze({ tokens: 0, moneyMicros: 0, timeMs: 0 });

export function addAmounts(a: Amount, b: Amount): Amount {
  return combine(a, b, (x, y) => x + y);
}

/** `a - b`, never below zero. */
export function subtractAmounts(a: Amount, b: Amount): Amount {
  return combine(a, b, (x, y) => Math.max(0, x - y));
}

/** Whether `amount` is within the ceiling for every resource. */
export function fitsCeiling(amount: Amount, ceiling: Ceiling): boolean {
  const fits = (kind: AmountKind | 'calls') => (amount[kind] ?? 0) <= (ceiling[kind] ?? amountMax);
  return amountKinds.every(fits) && fits('calls');
}

export function sumAmounts(amounts: readonly Amount[]): Amount {
  return amounts.reduce(addAmounts, nothing);
}

/** Combines two amounts per resource. The result has `calls` only if one of the inputs does. */
function combine(a: Amount, b: Amount, value: (x: number, y: number) => number): Amount {
  const isCounted = a.calls !== undefined || b.calls !== undefined;
  const calls = isCounted ? { calls: value(a.calls ?? 0, b.calls ?? 0) } : {};
  return { ...mapAmount((kind) => value(a[kind], b[kind])), ...calls };
}

/** Builds an amount from a function of each resource kind. */
export function mapAmount(value: (kind: AmountKind) => number): Amount {
  return { tokens: value('tokens'), moneyMicros: value('moneyMicros'), timeMs: value('timeMs') };
}
