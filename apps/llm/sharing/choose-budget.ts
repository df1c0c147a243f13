/** The budget of a shared model server. */
import { defaultBudget } from '../../../protocol/models/model-budgets.ts';
import type { ModelFacts, ModelServer } from '../../../protocol/models/shared-models.ts';
import type { ModelShareSettings } from './share-settings.ts';

type BudgetSettings = Pick<ModelShareSettings, 'budget' | 'personBudget' | 'per'>;

/** A hosted server without any budget of its owner's gets the default one. */
export function chooseBudget(
  { budget, personBudget: person, per = 'day' }: BudgetSettings,
  isHosted: boolean,
  models: readonly Pick<ModelFacts, 'price'>[],
): ModelServer['budget'] {
  const total = budget === 'none' ? undefined : budget;
  if ((total ?? person) !== undefined) return { per, total, person };
  if (budget === 'none' || !isHosted) return undefined;

  return {
    per: 'day',
    total: {
      ...(models.some(({ price }) => price !== undefined) && { cost: defaultBudget.cost }),
      ...(models.some(({ price }) => price === undefined) && { tokens: defaultBudget.tokens }),
    },
  };
}

export function hasOwnCostLimit({ budget, personBudget }: BudgetSettings): boolean {
  return [budget, personBudget].some((limit) => limit !== 'none' && limit?.cost !== undefined);
}
