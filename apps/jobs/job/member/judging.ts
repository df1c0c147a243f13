/**
 * Evaluates a request, which may take as long as an LLM call. The requester is notified so that it waits, and is told
 * the reason if the model fails.
 */

import type { Agent } from '../../../../client/connection/index.ts';
import { createTries } from '../../../../client/internal.ts';
import { addSpending, type Spending } from '../../../../protocol/budget/spending.ts';
import { type JobMessage, jobMessage } from '../../../../protocol/job/messages.ts';
import { errorTextOf } from '../retry.ts';
import type { Calls } from './calls.ts';
import type { Bidder, Intent, Offer } from './member-types.ts';

export interface JudgingComponents {
  readonly agent: Agent;
  readonly bidders: readonly Bidder[];
  readonly calls: Calls;
  /** Ends when the agent stops. */
  readonly signal: AbortSignal;
  readonly onTrouble: (trouble: string) => void;
}

export interface Judged {
  /** The offer of each bidder, in the order of the bidders. */
  readonly offers: readonly (Offer | undefined)[];
  readonly spent: Spending;
}

/** An evaluation that takes longer than this is announced to the requester. Most agents decide at once. */
const quickMs = 250;
/** How long an announcement is valid. It is renewed at half that time. */
const holdsMs = 10_000;
/** The number of attempts to evaluate one request. The remaining retries are kept for the work. */
const triesMax = 2;

/** Has all of an agent's bidders evaluate a request. With `isDeclineWanted`, the requester also learns of no offer. */
export async function judgeIntent(
  { agent, bidders, calls, signal, onTrouble }: JudgingComponents,
  intent: Intent & Required<Pick<Intent, 'ask'>>,
  isDeclineWanted: boolean,
): Promise<Judged> {
  let spent: Spending = {};
  let trouble: string | undefined;
  let isAwaited = isDeclineWanted;
  let timer = setTimeout(announce, quickMs);

  function announce(): void {
    isAwaited = true;
    timer = setTimeout(announce, holdsMs / 2);
    notifyRequester({ forMs: holdsMs }).catch((error: unknown) => onTrouble(errorTextOf(error)));
  }

  async function notifyRequester(judging: JobMessage['judging']): Promise<void> {
    const { id } = intent.ask;
    await agent.send({ ...jobMessage(id, { judging }), to: intent.asker, thread: id });
  }

  /** A model that fails now may answer in a moment; a model that fails again has nothing to offer. */
  async function judgeAs(bidder: Bidder): Promise<Offer | undefined> {
    const tries = createTries();
    for (let count = 1; ; count += 1) {
      try {
        return await calls.run(signal, (call) => bidder.judge({ ...intent, signal: call, spend }));
      } catch (error) {
        if (signal.aborted) return undefined;
        trouble = errorTextOf(error);
        onTrouble(trouble);
        const pauseMs = tries.failed(error, Date.now());
        if (pauseMs === undefined || count >= triesMax) return undefined;
        await new Promise((resolve) => setTimeout(resolve, pauseMs));
      }
    }
  }

  function spend(used: Spending): void {
    spent = addSpending(spent, { calls: 1, ...used });
  }

  // No announcement may follow the decline, however long that takes to send.
  const offers = await Promise.all(bidders.map(judgeAs)).finally(() => clearTimeout(timer));
  if (offers.every((offer) => offer === undefined) && (isAwaited || trouble !== undefined)) {
    await notifyRequester({
      forMs: 0,
      spent,
      ...(trouble === undefined ? {} : { trouble: trouble.slice(0, 500) }),
    });
  }
  return { offers, spent };
}
