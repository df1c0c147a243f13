/** The prices of a shared model, and the cost of a call. */
import * as z from 'zod';

const amount = z.number().min(0).max(1e9);

/** Per million tokens. A kind of token without a price costs as much as other input or output. */
export const modelRatesSchema = z.object({
  in: amount,
  out: amount,
  cacheRead: amount.optional(),
  cacheWrite: amount.optional(),
  /** For an hour or longer. @default cacheWrite */
  cacheWriteLong: amount.optional(),
  reasoning: amount.optional(),
});
export type ModelRates = z.infer<typeof modelRatesSchema>;

export const modelPriceSchema = modelRatesSchema.extend({
  /** The rates for a whole call whose prompt has more than `above` tokens, in ascending order. */
  tiers: z
    .array(modelRatesSchema.extend({ above: amount }))
    .max(8)
    .optional(),
  /** By service tier: the factor of all rates. @default `usualFactors` */
  serviceTiers: z.record(z.string().max(32), amount).optional(),
  /** The price comes from a catalogue, and not from the model's owner. */
  isListed: z.boolean().optional(),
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
  /** The service tier that the reply states, unless it is the usual tier. */
  readonly serviceTier?: string | undefined;
}

type CallSize = Pick<TokenCounts, 'input' | 'serviceTier'>;

/** OpenAI's, for most of its models. */
const usualFactors: Readonly<Record<string, number>> = { flex: 0.5, priority: 2, fast: 2 };
const optionalRates = ['cacheRead', 'cacheWrite', 'cacheWriteLong', 'reasoning'] as const;

function findRates(price: ModelPrice, { input, serviceTier = '' }: CallSize) {
  const factors = new Map(Object.entries(price.serviceTiers ?? usualFactors));
  return {
    rates: price.tiers?.findLast(({ above }) => input > above) ?? price,
    factor: factors.get(serviceTier) ?? 1,
  };
}

export function costOfTokens(price: ModelPrice | undefined, counts: TokenCounts): number {
  if (price === undefined) return 0;

  const { rates, factor } = findRates(price, counts);
  const { input, output, cacheRead = 0, cacheWrite = 0, cacheWriteLong = 0, reasoning = 0 } = counts;
  const millionths =
    Math.max(0, input - cacheRead - cacheWrite - cacheWriteLong) * rates.in +
    cacheRead * (rates.cacheRead ?? rates.in) +
    cacheWrite * (rates.cacheWrite ?? rates.in) +
    cacheWriteLong * (rates.cacheWriteLong ?? rates.cacheWrite ?? rates.in) +
    Math.max(0, output - reasoning) * rates.out +
    reasoning * (rates.reasoning ?? rates.out);
  return (millionths * factor) / 1e6;
}

/** The owner's price comes first, because it may be in another currency. Then the cost that a gateway states, and then a listed price. */
export function findCost(
  price: ModelPrice | undefined,
  counts: TokenCounts | undefined,
  stated: number | undefined,
): number | undefined {
  if (price === undefined || counts === undefined) return stated;
  return (price.isListed ? stated : undefined) ?? costOfTokens(price, counts);
}

/**
 * The most that a token of input and of output can cost in such a call. A provider may refuse a cheaper service tier.
 * @param writesCache false if the prompt is taken to be uncached
 */
export function toHighestPrice(
  price: ModelPrice | undefined,
  call: CallSize,
  writesCache = true,
): ModelRates {
  if (price === undefined) return { in: 0, out: 0 };

  const { rates, factor } = findRates(price, call);
  const { cacheRead = 0, cacheWrite = 0, cacheWriteLong = 0, reasoning = 0 } = rates;
  const highestIn = writesCache ? Math.max(rates.in, cacheRead, cacheWrite, cacheWriteLong) : rates.in;
  return {
    in: Math.max(1, factor) * highestIn,
    out: Math.max(1, factor) * Math.max(rates.out, reasoning),
  };
}

/** The prices that `own` lacks keep the proportions that they have in `known`, so another currency also applies to them. */
export function completePrice(
  own: ModelPrice | undefined,
  known: ModelPrice | undefined,
): ModelPrice | undefined {
  if (own === undefined || known === undefined) return own ?? known;

  const convert = (rate: number, base: 'in' | 'out') =>
    Number(((rate / known[base]) * own[base]).toPrecision(6));
  function complete<Rates extends ModelRates>(rates: Rates, from: ModelRates): Rates {
    for (const kind of optionalRates) {
      const base = kind === 'reasoning' ? 'out' : 'in';
      if (from[kind] !== undefined && known![base] > 0) rates[kind] ??= convert(from[kind], base);
    }
    return rates;
  }

  const { tiers = [], serviceTiers } = known;
  const converted = tiers.map((tier) =>
    complete({ above: tier.above, in: convert(tier.in, 'in'), out: convert(tier.out, 'out') }, tier),
  );
  return {
    ...(tiers.length > 0 && known.in * known.out > 0 && { tiers: converted }),
    ...(serviceTiers && { serviceTiers }),
    ...complete({ ...own }, known),
  };
}
