/** The budget of a shared model server. */
import { defaultBudget } from '../../../protocol/models/model-budgets.ts';
import type { ModelFacts, ModelServer } from '../../../protocol/models/shared-models.ts';
import type { ModelShareSettings } from './share-settings.ts';

type BudgetSettings = Pick<ModelShareSettings, 'budget' | 'personBudget' | 'per'>;

/** One budget has one period, so beside a person's monthly limit the default total covers this many days. */
const daysPerMonth = 30;

/** A hosted server whose owner has stated no total gets the default one. */
export function chooseBudget(
  { budget, personBudget: person, per = 'day' }: BudgetSettings,
  isHosted: boolean,
  models: readonly Pick<ModelFacts, 'price'>[],
): ModelServer['budget'] {
  const total = budget === 'none' ? undefined : budget;
  if (budget !== undefined || !isHosted) return (total ?? person) && { per, total, person };

  const days = person !== undefined && per === 'month' ? daysPerMonth : 1;
  return {
    per: days === 1 ? 'day' : 'month',
    total: {
      ...(models.some(({ price }) => price !== undefined) && { cost: days * defaultBudget.cost }),
      ...(models.some(({ price }) => price === undefined) && { tokens: days * defaultBudget.tokens }),
    },
    person,
  };
}

export function hasOwnCostLimit({ budget, personBudget }: BudgetSettings): boolean {
  return [budget, personBudget].some((limit) => limit !== 'none' && limit?.cost !== undefined);
}
