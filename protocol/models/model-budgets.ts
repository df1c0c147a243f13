/** The budgets of a shared model server: what is left of them, and how messages state them. */
import * as z from 'zod';

/** One limit, and what is left of it in the current period. */
export const budgetStateSchema = z.object({
  kind: z.enum(['tokens', 'cost']),
  per: z.enum(['day', 'month']),
  /** Each person has this budget. Otherwise all callers share it. */
  isPersonal: z.boolean(),
  limit: z.number(),
  left: z.number(),
  /** Unix ms. */
  resetsAt: z.int().min(0).max(8.64e15),
});
export type BudgetState = z.infer<typeof budgetStateSchema>;
export type BudgetLimit = Omit<BudgetState, 'left' | 'resetsAt'>;

type Limits = { readonly tokens?: number | undefined; readonly cost?: number | undefined } | undefined;
type Budget = { readonly per: BudgetState['per']; readonly total?: Limits; readonly person?: Limits };

/** The limit for an answer under a budget, if the caller sets none. Some hosted models refuse more. */
export const answerTokensOf = (window: number | undefined) =>
  Math.min(16_384, Math.floor((window ?? Infinity) / 2));

/** What all callers together may spend in a day at a hosted server whose owner has set no budget. */
export const defaultBudget = { cost: 10, tokens: 2_000_000 } as const;
export const defaultBudgetText = '10 dollars a day, or 2 million tokens for models without a price';

/** The start of the command that changes a shared server. Its URL is not for its callers to see. */
export function describeAddCommand(server: string): string {
  return `ampmesh add ${['openai', 'anthropic', 'gemini'].includes(server) ? server : `URL --name "${server}"`}`;
}

export function listLimits(budget: Budget | undefined): BudgetLimit[] {
  if (budget === undefined) return [];
  return [true, false].flatMap((isPersonal) =>
    budgetStateSchema.shape.kind.options.flatMap((kind) => {
      const limit = budget[isPersonal ? 'person' : 'total']?.[kind];
      return limit === undefined ? [] : { kind, per: budget.per, isPersonal, limit };
    }),
  );
}

/** "200,000 tokens" or "cost 0.5". */
export function describeAmount(kind: BudgetLimit['kind'], amount: number): string {
  const number = amount.toLocaleString('en', { maximumFractionDigits: 6 });
  return kind === 'tokens' ? `${number} tokens` : `cost ${number}`;
}

/** "200,000 tokens a day for each person". */
export function describeLimit({ kind, limit, per, isPersonal }: BudgetLimit): string {
  return `${describeAmount(kind, limit)} a ${per} for ${isPersonal ? 'each person' : 'all callers together'}`;
}

/** "1,500 tokens left today". */
export function describeLeft({ kind, left, per }: BudgetState): string {
  return `${describeAmount(kind, left)} left ${per === 'day' ? 'today' : 'this month'}`;
}

export function describeReset({ resetsAt }: BudgetState): string {
  return `It starts again on ${new Date(resetsAt).toISOString().slice(0, 10)} at 00:00 UTC.`;
}
