/** The prices of a shared model, and the cost of a call. */
import * as z from 'zod';

const amount = z.number().min(0).max(1e9);

/** Per million tokens. A kind of token without a price costs as much as other input or output. */
export const modelPriceSchema = z.object({
  in: amount,
  out: amount,
  cacheRead: amount.optional(),
  cacheWrite: amount.optional(),
  /** For an hour or longer. @default cacheWrite */
  cacheWriteLong: amount.optional(),
  reasoning: amount.optional(),
});
export type ModelPrice = z.infer<typeof modelPriceSchema>;

/** `input` includes the three separate counts of the cache, and `output` includes `reasoning`. */
export interface TokenCounts {
  readonly input: number;
  readonly output: number;
  readonly cacheRead?: number;
  readonly cacheWrite?: number;
  readonly cacheWriteLong?: number;
  readonly reasoning?: number;
}

export function costOfTokens(price: ModelPrice | undefined, counts: TokenCounts): number {
  if (price === undefined) return 0;

  const { input, output, cacheRead = 0, cacheWrite = 0, cacheWriteLong = 0, reasoning = 0 } = counts;
  const millionths =
    Math.max(0, input - cacheRead - cacheWrite - cacheWriteLong) * price.in +
    cacheRead * (price.cacheRead ?? price.in) +
    cacheWrite * (price.cacheWrite ?? price.in) +
    cacheWriteLong * (price.cacheWriteLong ?? price.cacheWrite ?? price.in) +
    Math.max(0, output - reasoning) * price.out +
    reasoning * (price.reasoning ?? price.out);
  return millionths / 1e6;
}

/** The owner's price comes before the cost that a gateway states, because it may be in another currency. */
export function findCost(
  price: ModelPrice | undefined,
  counts: TokenCounts | undefined,
  stated: number | undefined,
): number | undefined {
  return price !== undefined && counts !== undefined ? costOfTokens(price, counts) : stated;
}

/** The most that a token of input and of output can cost. */
export function toHighestPrice(price: ModelPrice = { in: 0, out: 0 }): ModelPrice {
  const { cacheRead = 0, cacheWrite = 0, cacheWriteLong = 0, reasoning = 0 } = price;
  return {
    in: Math.max(price.in, cacheRead, cacheWrite, cacheWriteLong),
    out: Math.max(price.out, reasoning),
  };
}

/** The prices that `own` lacks keep the proportions that they have in `known`, so another currency also applies to them. */
export function completePrice(
  own: ModelPrice | undefined,
  known: ModelPrice | undefined,
): ModelPrice | undefined {
  if (own === undefined || known === undefined) return own ?? known;

  const price = { ...own };
  for (const kind of ['cacheRead', 'cacheWrite', 'cacheWriteLong', 'reasoning'] as const) {
    const base = kind === 'reasoning' ? 'out' : 'in';
    if (known[kind] === undefined || known[base] === 0) continue;
    price[kind] ??= Number(((known[kind] / known[base]) * own[base]).toPrecision(6));
  }
  return price;
}
