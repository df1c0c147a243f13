/** The path from a question to its answer. */

import type { RecalledResult, RecallInit } from '../answer-cache/index.ts';
import type { Agent } from '../connection/index.ts';
import { type AskInit, type JobResult, runJob } from '../job/index.ts';
import { readCache } from './cache.ts';
import { checkRequest } from './check-request.ts';
import { joinEqualJob } from './equal-job.ts';
import { fallBack } from './fall-back.ts';
import { learnFrom } from './learn.ts';
import { applyPermissions } from './permissions.ts';
import { retrieve } from './retrieve.ts';
import { streamAnswer } from './stream-answer.ts';

async function runStages(
  agent: Agent,
  given: RecallInit,
  { isPlain }: { isPlain: boolean },
): Promise<RecalledResult> {
  const { init, isGuest } = await applyPermissions(agent, given);
  checkRequest(init);
  // 1. Cache: reuse the answer to the same request.
  const cache = isPlain || isGuest || init.folders !== undefined ? undefined : await readCache(agent, init);
  if (cache?.earlier !== undefined) return cache.earlier;

  const runOnce = (request: AskInit): Promise<JobResult> =>
    // 2. Join an equal job that is running. Only without one does this requester go on.
    joinEqualJob(agent, request, async (own, hooks) => {
      // 3. Retrieve passages from the shared documents, while the agents bid.
      const passages = retrieve(agent, own);
      // 4. Run the job. Its lead checks the answer in `client/llm/team/finish-answer.ts`.
      const result = await runJob(agent, own, { ...hooks, retrieve: passages });
      if (result !== undefined && !isGuest) await learnFrom(agent, request, result);
      return result;
    });
  if (cache === undefined) return runOnce(init);

  // 5. Fall back to other agents if nobody answers.
  const run = (request: AskInit) => cache.record(request, runOnce);
  return cache.write(fallBack(agent, cache.request, { makers: cache.makers, run }));
}

/**
 * Runs a job to its end, or shares an equal running job. It uses no cache and no fallback.
 * @throws AmpError AMP-1406 when no agent offers.
 */
export function ask(agent: Agent, init: AskInit): Promise<JobResult> {
  return streamAnswer(init, (request) => runStages(agent, request, { isPlain: true }));
}

/**
 * Like `ask`, with the answer cache and the fallback. Cache failures go to `onProblem` and do not fail the request.
 * @throws AmpError as `ask`; AMP-2402 if a private request is to be shared.
 */
export function askOrRecall(agent: Agent, init: RecallInit): Promise<RecalledResult> {
  return streamAnswer(init, (request) => runStages(agent, request, { isPlain: false }));
}
