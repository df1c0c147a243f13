/** Admits one LLM call of an LLM agent: under its own budget, which its replicas share, and under its requester's. */
import type { Agent } from '../../../../client/connection/index.ts';
import type { BudgetAccount, CallTerms, OwnBudget } from '../../../../client/internal.ts';
import type { CallDemand } from '../../../../protocol/budget/grants.ts';
import type { Spending } from '../../../../protocol/budget/spending.ts';
import type { AmpError } from '../../../../protocol/errors.ts';
import { answerTokensOf } from '../../../../protocol/models/model-budgets.ts';
import { costOfTokens, toHighestPrice } from '../../../../protocol/models/model-prices.ts';
import type { CallContext } from '../call-context.ts';
import type { ModelOption } from './choose-model.ts';

interface CallSize {
  /** The estimated tokens of the prompt. */
  readonly readCount: number;
  readonly imageCount: number;
  /** The spending for the prompt and the shortest answer. */
  readonly least: Spending;
}

interface AdmittedCall extends ReturnType<BudgetAccount['reserve']> {
  readonly terms: CallTerms;
  /** Returns the error of the budget whose grant has not covered the call. */
  fallShort(): AmpError | undefined;
}

export type AdmitCall = (model: ModelOption, context: CallContext, size: CallSize) => Promise<AdmittedCall>;

/** A serving node reserves a token for each byte of a prompt, and this much for an image. */
const bytesPerToken = 4;
const imageTokens = 4_096;

/** @param budget counts for this process, also the cost of tools, and for the requester of a job */
export function createAdmitCall(agent: Agent, budget: BudgetAccount, own: OwnBudget): AdmitCall {
  // The agents of one file are numbered.
  const name = agent.name.replace(/-\d+(?=~|$)/, '');

  return async (model, context, size) => {
    const { id, signal, thought, payer } = context;
    const demand = model.shared === undefined ? undefined : findDemand(model, size);
    const { spare, settle } = budget.reserve(context, size.least);
    const { hold, grant, fallShort } = await own
      .admit({ job: id, demand, signal, thought })
      .catch((error: unknown) => {
        settle();
        throw error;
      });

    return {
      spare,
      fallShort,
      terms: { agent: name, payer, grant },
      settle(used) {
        settle(used);
        void hold.settle(used ?? {});
      },
    };
  };
}

function findDemand(
  { price, window, maxTokens }: ModelOption,
  { readCount, imageCount }: CallSize,
): CallDemand {
  const input = bytesPerToken * readCount + imageTokens * imageCount;
  const output = maxTokens ?? answerTokensOf(window);
  const cost = costOfTokens(toHighestPrice(price, { input }), { input, output });
  return { tokens: input + output, cost, promptTokens: readCount };
}
