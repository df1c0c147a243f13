/** The fallback stage: if no agent offers for a question, or all decline it, this tries other agents that may know the answer. */

import type { Agent } from '../../../client/connection/index.ts';
import type { Did } from '../../../protocol/brand.ts';
import { AmpError, isErrorNamed } from '../../../protocol/errors.ts';
import type { RecallInit } from '../cache/index.ts';
import { askDeadlineMs, isDeclined, type JobResult } from '../job/index.ts';

/** Number of agents tried after the first job, and their minimum similarity. It is small because a user is waiting. */
const further = { countMax: 2, similarityMin: 0.1 } as const;

/**
 * `makers` are the agents that answered a similar question. @throws AmpError the first job's error, if no other agent
 * answers.
 */
export async function fallBack(
  agent: Agent,
  init: RecallInit,
  { makers, run }: { readonly makers: readonly string[]; run(init: RecallInit): Promise<JobResult> },
): Promise<JobResult> {
  // With these options there is no second job to fall back on. For example, it would get the whole budget
  // again.
  const hasConstraints = (init.only ?? init.needs ?? init.budget ?? init.vote ?? init.each) !== undefined;
  if (hasConstraints) return run(init);
  const startedAtMs = Date.now();
  const first = await run(init).catch(keepNobodyOffered);
  const isUntaken = first instanceof AmpError || isDeclinedByAll(first);
  if (!isUntaken) return first;
  const tried = first instanceof AmpError ? [] : first.offers.map((offer) => offer.agent);
  const nearest =
    tried.length === 0
      ? []
      : await agent.discover([init.query.slice(0, 1_000).toWellFormed()], {
          similarityMin: further.similarityMin,
        });
  const others = new Set([
    ...(makers as Did[]),
    ...nearest.flatMap(({ hits }) => hits.map((hit) => hit.agent as Did)),
  ]);
  for (const did of [...others].filter((other) => !tried.includes(other)).slice(0, further.countMax)) {
    const deadlineMs = (init.deadlineMs ?? askDeadlineMs) - (Date.now() - startedAtMs);
    if (init.signal?.aborted === true || deadlineMs <= 0) break;
    init.onNote?.(
      `has no answer yet, and asks ${makers.includes(did) ? 'the agent that answered the similar question' : 'the next nearest agent'}`,
    );
    const next = await run({
      isWatched: init.isPrivate !== true,
      ...init,
      id: undefined,
      deadlineMs,
      only: [did],
      chosen: 'by-guess',
    }).catch(keepNobodyOffered);
    const isUntakenAgain = next instanceof AmpError || isDeclinedByAll(next);
    if (!isUntakenAgain) return next;
  }
  if (first instanceof AmpError) throw first;
  return first;
}

function keepNobodyOffered(error: unknown): AmpError {
  if (isErrorNamed(error, 'nobody-offered')) return error;
  throw error;
}

function isDeclinedByAll({ contributions, unmet }: JobResult): boolean {
  return contributions.length === 0 && unmet.length > 0 && unmet.every(isDeclined);
}
