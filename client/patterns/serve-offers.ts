/** Answers calls for bids and handoffs by mail. The work itself then arrives as a task. */

import type { Did } from '../../protocol/brand.ts';
import { fitsCeiling } from '../../protocol/budget/amount.ts';
import { callMark, payerOfMessage } from '../../protocol/calls/index.ts';
import { evictOldest } from '../../protocol/collections/bounded.ts';
import type { BidOffer, Cfp } from '../../protocol/contract-net/index.ts';
import { findPathFault } from '../../protocol/handoff/index.ts';
import { readWork, toBudget, toSpending, writeBid } from '../../protocol/work/index.ts';
import { type Agent, type Delivered, type DeliveredOf, reasonOf, sendOrReport } from '../connection/index.ts';
import { runForPayer } from '../scope/index.ts';
import { bidsMax, keyOfAwardedCall, keyOfCall, overBudget, readCallFacts } from '../work/index.ts';

export type Refusal = { readonly refuse: string };
/** A bid, a reason why not, or silence. */
export type OfferAnswer = BidOffer | Refusal | undefined;

/** An award with the call for bids that it follows. The two are stored together, so a restart loses neither. */
export type AwardWithCall = DeliveredOf<'award'> & { readonly storedCall?: Cfp | undefined };

export interface OffersInit {
  /** @param call has the `context` of its message */
  considerCall(call: Cfp & Pick<Delivered, 'context'>, from: Did): OfferAnswer | Promise<OfferAnswer>;
  considerHandoff(handoff: DeliveredOf<'handoff'>): Promise<true | Refusal | undefined>;
  /** Gets an accepted handoff. */
  admit(award: DeliveredOf<'award'>): void;
}

export function serveOffers(agent: Agent, init: OffersInit) {
  /** The calls that have arrived, the oldest first. Only one with a bid has a value. */
  const calls = new Map<string, Cfp | undefined>();

  async function answerCall({ context, ext, id: parent }: Delivered, call: Cfp, to: Did): Promise<void> {
    const { task, ceiling } = call;
    const key = keyOfCall(to, task);
    if (calls.has(key) || call.deadlineAt <= Date.now()) return;
    calls.set(key, undefined);
    evictOldest(calls, bidsMax);

    const answer = await refuseIfThrown(() =>
      runForPayer(payerOfMessage({ ext }), () =>
        init.considerCall({ ...call, ...(context && { context }) }, to),
      ),
    );
    if (answer === undefined) return;

    if ('refuse' in answer || !fitsCeiling(answer.cost, ceiling)) {
      const reason = 'refuse' in answer ? answer.refuse : overBudget;
      await sendOrReport(agent, { type: 'refuse', to, parent, task, reason });
      return;
    }
    calls.set(key, call);
    await sendOrReport(agent, { ...writeBid(task, answer), to, parent });
  }

  async function answerHandoff(handoff: DeliveredOf<'handoff'>): Promise<void> {
    const award = addCall(toAward(handoff));
    const fault = findPathFault(readCallFacts(award).path as Did[], agent.did);
    const answer = fault ? { refuse: fault } : await refuseIfThrown(() => init.considerHandoff(handoff));
    if (answer === undefined) return;

    const { from: to, task, id: parent } = handoff;
    const verdict = answer === true ? { accepted: true } : { accepted: false, reason: answer.refuse };
    await sendOrReport(agent, { type: 'handoff_response', to, parent, task, ...verdict });
    if (answer === true) init.admit(award);
  }

  const stop = agent.on('message', (message) => {
    const word = message.type === 'cfp' ? readWork(message) : undefined;
    if (word?.type === 'cfp') void answerCall(message, word.body, word.from);
    if (message.type === 'handoff' && message.to === agent.did) void answerHandoff(message);
  });

  /** The call that an award follows, if this service has bid for it. */
  const findCall = (award: DeliveredOf<'award'>) => calls.get(keyOfAwardedCall(award));

  const addCall = (award: DeliveredOf<'award'>): AwardWithCall => ({ ...award, storedCall: findCall(award) });
  return { stop, findCall, addCall };
}

async function refuseIfThrown<Answer>(consider: () => Answer): Promise<Awaited<Answer> | Refusal> {
  try {
    return await consider();
  } catch (error) {
    return { refuse: reasonOf(error) };
  }
}

function toAward({ terms, ...handoff }: DeliveredOf<'handoff'>): DeliveredOf<'award'> {
  const facts = readCallFacts(handoff);
  const { deadlineAt, path = terms?.path ?? [handoff.from] } = facts;
  const granted = terms?.grant.tokens ? toBudget(toSpending(terms.grant)) : {};

  return {
    ...handoff,
    type: 'award',
    fencing: terms?.fencing ?? 1,
    budget: facts.budget ?? granted,
    ...(deadlineAt !== undefined && { deadlineAt }),
    ext: { ...handoff.ext, [callMark]: { ...facts, path } },
  };
}
