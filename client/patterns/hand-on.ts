/** `work.handOn`: a nested task, which the other agent may refuse. The result returns along the chain of handoffs. */

import type { Did } from '../../protocol/brand.ts';
import { amountMax } from '../../protocol/budget/amount.ts';
import { toScopeTerms } from '../../protocol/calls/index.ts';
import { AmpError, isErrorNamed } from '../../protocol/errors.ts';
import { findPathFault } from '../../protocol/handoff/index.ts';
import { toBudget, toSpending } from '../../protocol/work/index.ts';
import type { Agent, TeamContent } from '../connection/index.ts';
import { onceGone, requestTask } from '../work/index.ts';
import type { HandOnInit, Work } from './work-types.ts';

export const handoffAnswerMs = 5_000;
/** A delegate that is disconnected for longer than this is assumed to have abandoned the work. */
const awayMs = 30_000;
/** For work without a deadline. */
const handedMsMax = 86_400_000;

/** @param earlier the agents that have had the work before this one, the oldest first */
export async function handOn(
  agent: Agent,
  work: Work,
  earlier: readonly string[],
  to: Did,
  { content = work.content, answerMs = handoffAnswerMs }: HandOnInit = {},
): Promise<TeamContent> {
  const describe = (reason: unknown) =>
    new AmpError('AMP-1407', `${to} did not do the work: ${reason}.`, { from: to, reason });
  const path = [...earlier, agent.did] as Did[];
  const fault = findPathFault(path, to);
  if (fault !== undefined) throw describe(fault);

  const gone = new AbortController();
  const unwatch = onceGone(agent, { did: to, awayMs }, (reason) =>
    gone.abort(describe(`went away: ${reason}`)),
  );
  const limits = Object.entries(work.left()).filter(([, left = amountMax]) => left < amountMax / 2);

  try {
    const result = await requestTask(agent, to, content, {
      task: work.id,
      answerMs,
      deadlineMs: Math.min(handedMsMax, (work.deadlineAt ?? Infinity) - Date.now()),
      budget: toBudget(toSpending(Object.fromEntries(limits))),
      callFacts: { path, trace: work.mail?.facts.trace },
      terms: work.mail && toScopeTerms(work.mail.terms),
      signal: AbortSignal.any([work.signal, gone.signal]),
    });
    if (!result.isOverBudget) return result.content as TeamContent;

    work.keep(result.content as TeamContent);
    work.spend({ tokens: amountMax, moneyMicros: amountMax });
    throw describe('over-budget');
  } catch (error) {
    throw isErrorNamed(error, 'task-not-delivered') ? describe('no-answer') : error;
  } finally {
    unwatch();
  }
}
