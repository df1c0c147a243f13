/** Decides what one call may use, from the room that its budgets leave. */
import type { CallDemand } from '../../protocol/budget/grants.ts';
import { answerTokensOf, type BudgetLimit } from '../../protocol/models/model-budgets.ts';
import { costOfTokens, type TokenCounts, toHighestPrice } from '../../protocol/models/model-prices.ts';
import type { ModelFacts } from '../../protocol/models/shared-models.ts';
import type { Demand } from './wire.ts';

/** `outputMax` is the limit for each answer, if a budget requires one. */
export interface Allowance extends TokenCounts {
  readonly outputMax?: number;
}

export interface Headroom {
  readonly kind: BudgetLimit['kind'];
  readonly free: number;
  /** The amount that running calls have reserved, and may give back. */
  readonly held: number;
  readonly isHeld: boolean;
  /** Why the keepers, which count it, cannot be asked. */
  readonly outage?: string | undefined;
  /** This headroom is the grant of the request's own account. */
  readonly isGrant?: boolean;
  /** All callers share it. */
  readonly isCommon?: boolean;
  /** When it starts again, in Unix ms. */
  readonly resetsAt?: number;
  /** Says that it does not cover the call. */
  explain(): string;
}

const outputMin = 16;
const windowDefault = 131_072;
/** Costs are sums of floats. */
const rounding = 1e-12;

const storedOf = ({ isContinued }: Demand, window = windowDefault) => (isContinued ? window : 0);

/** The most that a request can use at any of these models. With that grant, its answer is capped no further than usual. */
export function findDemand(models: readonly ModelFacts[], demand: Demand): CallDemand {
  const each = models.map(({ price, window }) => {
    const input = demand.inputMax + storedOf(demand, window);
    const output = (demand.output ?? answerTokensOf(window)) * demand.answers;
    return {
      tokens: input + output,
      cost: costOfTokens(toHighestPrice(price, { ...demand, input }), { input, output }),
    };
  });
  const findMost = (kind: 'tokens' | 'cost') => each.reduce((most, limit) => Math.max(most, limit[kind]), 0);
  return { tokens: findMost('tokens'), cost: findMost('cost'), promptTokens: demand.input };
}

/**
 * Returns the call's allowance. Returns `wait` while other calls hold the amount that it needs, and `usedUp` if a
 * budget does not cover it.
 */
export function allow(
  budgets: readonly Headroom[],
  { price, window }: ModelFacts,
  demand: Demand,
): Allowance | 'wait' | { readonly usedUp: Headroom } {
  if (budgets.length === 0) return { input: 0, output: 0 };

  const stored = storedOf(demand, window);
  const highest = toHighestPrice(price, { ...demand, input: demand.inputMax + stored });
  const likely = toHighestPrice(price, { ...demand, input: demand.input + stored }, false);
  const wanted = demand.output ?? answerTokensOf(window);
  const least = Math.min(wanted, outputMin);
  let input = demand.inputMax + stored;
  let outputMax = wanted;
  let mustWait = false;

  for (const budget of budgets) {
    const { kind, free, held, isHeld } = budget;
    const [perInput, perOutput] = kind === 'tokens' ? [1, 1] : [likely.in / 1e6, highest.out / 1e6];
    const priceOf = (read: number, written: number) => read * perInput + written * demand.answers * perOutput;
    if (priceOf(demand.input + stored, least) > free + held) return { usedUp: budget };

    const cacheSurcharge = kind === 'tokens' ? 0 : (demand.inputMax + stored) * (highest.in / 1e6 - perInput);
    if (priceOf(demand.inputMax + stored, wanted) + cacheSurcharge <= free + rounding) continue;

    // The budget may not cover this call's worst case, so it waits for the running calls and its answer is capped.
    mustWait ||= isHeld;
    if (priceOf(input, least) > free) input = demand.input + stored;
    if (priceOf(0, 1) > 0) {
      outputMax = Math.min(outputMax, Math.floor((free - priceOf(input, 0)) / priceOf(0, 1)));
    }
  }
  if (mustWait) return 'wait';
  return {
    input,
    output: outputMax * demand.answers,
    ...(demand.serviceTier !== undefined && { serviceTier: demand.serviceTier }),
    ...(demand.answers > 0 && { outputMax }),
  };
}
