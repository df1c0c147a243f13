/**
 * Converts between the three forms of a budget: the form in messages, the form in bids (in millionths), and the
 * form in accounts.
 */
import { type Amount, amountMax, type Ceiling, mapAmount } from '../budget/amount.ts';
import type { Spending } from '../budget/spending.ts';
import type { Budget } from '../messages.ts';
import { microsPerUnit } from './work-messages.ts';

/** The code of ISO 4217 for no currency. */
const noCurrency = 'XXX';

export function toCeiling({ tokens, money, timeMs }: Budget = {}): Ceiling {
  return {
    ...(tokens !== undefined && { tokens }),
    ...(money !== undefined && { moneyMicros: toMicros(money.amount) }),
    ...(timeMs !== undefined && { timeMs }),
  };
}

export function toAmount(budget: Budget | undefined): Amount {
  const stated = toCeiling(budget);
  return mapAmount((kind) => stated[kind] ?? 0);
}

export function toSpending({ tokens, moneyMicros, calls }: Ceiling): Spending {
  return {
    ...(tokens !== undefined && { tokens }),
    ...(moneyMicros !== undefined && { cost: moneyMicros / microsPerUnit }),
    ...(calls !== undefined && { calls }),
  };
}

/** A message has no field for `calls`. */
export function toBudget({ tokens, cost }: Spending): Budget {
  return {
    ...(tokens !== undefined && { tokens: Math.floor(tokens) }),
    ...(cost !== undefined && { money: { amount: cost, currency: noCurrency } }),
  };
}

export const toStatedAmount = (spent: Spending): Amount => toAmount(toBudget(spent));

export const toMicros = (money: number) => Math.min(amountMax, Math.round(money * microsPerUnit));
