/** `--budget tokens=200000,cost=0.50,calls=40`, and what of it was spent. */
import type { JobResult, Spending } from '../../client.ts';
import { AmpError } from '../../protocol/errors.ts';

const kinds = ['tokens', 'cost', 'calls'] as const;

/** @throws AmpError AMP-1502 for anything but these kinds with a number above 0 each. */
export function parseBudget(said: string, flag = '--budget'): Spending {
  const limits = said.split(',').map((part) => {
    const [name = '', value = ''] = part.split('=').map((side) => side.trim());
    const kind = kinds.find((kind) => kind === name);
    const amount = Number(value);
    const isWhole = kind === 'cost' || Number.isSafeInteger(amount);
    const isPositive = amount > 0;
    if (kind === undefined || !isPositive || !Number.isFinite(amount) || !isWhole) {
      throw new AmpError(
        'AMP-1502',
        `${flag} takes tokens=NUMBER,cost=NUMBER,calls=NUMBER, one or more of them, not "${said}".`,
      );
    }
    return [kind, amount] as const;
  });
  return Object.fromEntries(limits);
}

/** A line like "Spent: 9 calls, 4,100 tokens (writer 7 calls, …)". Empty if no agent reported usage. */
export function describeSpending({ spent, names }: Pick<JobResult, 'spent' | 'names'>): readonly string[] {
  const spenders = spent?.by.filter((spender) => describeAmounts(spender) !== '') ?? [];
  if (spent === undefined || spenders.length === 0) return [];
  const by = spenders.map(
    (spender) => `${names.get(spender.agent) ?? spender.agent.slice(-8)} ${describeAmounts(spender)}`,
  );
  return [`Spent: ${describeAmounts(spent)}${by.length === 1 ? '' : ` (${by.join('; ')})`}.`];
}

/** Returns one line for each budget limit that was exceeded or could not be enforced. */
export function listBudgetGaps(spent: Spending = {}, budget: Spending = {}): readonly string[] {
  const over = kinds
    .filter((kind) => (spent[kind] ?? 0) > (budget[kind] ?? Number.POSITIVE_INFINITY))
    .map(
      (kind) =>
        `${describeAmounts({ [kind]: spent[kind] })} instead of ${describeAmounts({ [kind]: budget[kind] })}`,
    )
    .map((amount) => `Over the budget: ${amount}. An LLM call can use more than was estimated.`);
  const isUnpriced = budget.cost !== undefined && spent.calls !== undefined && spent.cost === undefined;
  const unpriced =
    "The cost was not limited: no agent states a price. Give the model's price in the agent's file, or limit tokens.";
  return isUnpriced ? [...over, unpriced] : over;
}

/** For the plan of a run whose LLMs are not all known yet. */
export function listBudgetWarnings({ cost, tokens, calls }: Spending): readonly string[] {
  return cost === undefined || (tokens ?? calls) !== undefined
    ? []
    : [
        'The budget limits only the cost, so an LLM without a price has NO limit. Add tokens=NUMBER to --budget.',
      ];
}

export function describeAmounts({ calls, tokens, cost }: Spending): string {
  const amounts: string[] = [];
  if (calls !== undefined) amounts.push(calls === 1 ? '1 call' : `${calls} calls`);
  if (tokens !== undefined) amounts.push(`${tokens.toLocaleString('en')} tokens`);
  if (cost !== undefined) amounts.push(`cost ${Number(cost.toFixed(6))}`);
  return amounts.join(', ');
}
