/** The path from a question to its answer. */

import type { Agent } from '../../../client/connection/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { type RecalledResult, type RecallInit, reportRequest } from '../cache/index.ts';
import { type AskInit, type JobResult, runJob } from '../job/index.ts';
import { readCache } from './cache.ts';
import { chargeJob } from './charge-job.ts';
import { checkRequest } from './check-request.ts';
import { joinEqualJob } from './equal-job.ts';
import { fallBack } from './fall-back.ts';
import { learnFrom } from './learn.ts';
import { applyPermissions } from './permissions.ts';
import { restrictFiles } from './restrict-files.ts';
import { retrieve } from './retrieve.ts';
import { mayDetach, type RoutedInit, type Runner } from './runner.ts';
import { streamAnswer } from './stream-answer.ts';

/** The settings of a request that may differ between interfaces. */
export interface Route {
  readonly runner: Runner;
  /** Skips the cache and the fallback. @default false */
  readonly isPlain?: boolean;
  /** Records an attached job in the knowledge graph of its space. @default true */
  readonly isRecorded?: boolean;
}

async function runStages(agent: Agent, given: RoutedInit, route: Route): Promise<RecalledResult> {
  const { init, isGuest } = await applyPermissions(agent, given);
  checkRequest(init);
  if (!isGuest) await restrictFiles(agent, init);
  // 1. Cache: reuse the answer to the same request.
  const isRestricted = (init.folders ?? init.on ?? init.audience ?? init.label) !== undefined;
  const isPlain = route.isPlain === true || isGuest || isRestricted;
  if (isPlain && init.isShared === true) {
    init.onProblem?.(new AmpError('AMP-2402', 'The answer is not shared: this request bypasses the cache.'));
  }
  const cache = isPlain ? undefined : await readCache(agent, init);
  if (cache?.earlier !== undefined) return cache.earlier;

  // 2 to 4. Run the job, here or detached.
  const runner = await chooseRunner(agent, given, route.runner);
  const connect = async () => (await runner.reconnect?.()) ?? agent;
  const runOnce = (request: AskInit) =>
    chargeJob(agent, { request, isDetached: runner.isDetached }, async (own) =>
      runner.run(await connect(), own),
    );
  if (cache === undefined) return isGuest ? runOnce(init) : reportRequest(agent, init, runOnce(init));

  // 5. Fall back to other agents if nobody answers.
  const run = route.isRecorded === false ? runOnce : (request: AskInit) => cache.record(request, runOnce);
  const answered = fallBack(agent, cache.request, { makers: cache.makers, run });
  return cache.write(reportRequest(agent, init, answered), connect);
}

/** Runs a job in this process, with the requester's own permissions. */
export const attachedRunner: Runner = {
  isDetached: false,
  run: (agent, request) =>
    // 2. Join an equal job that is running. Only without one does this requester go on.
    joinEqualJob(agent, request, async (own, hooks) => {
      // 3. Retrieve passages from the shared documents, while the agents bid.
      const passages = retrieve(agent, own);
      // 4. Run the job. Its lead checks the answer in `apps/llm/agent/team/finish-answer.ts`.
      const result = await runJob(agent, own, { ...hooks, retrieve: passages });
      if (result !== undefined) await learnFrom(agent, request, result);
      return result;
    }),
};

async function chooseRunner(agent: Agent, init: RoutedInit, wanted: Runner): Promise<Runner> {
  if (!wanted.isDetached || (await mayDetach(agent, init))) return wanted;
  const why = init.on === undefined ? 'may use private folders' : 'selects machines';
  const text = `This job ${why}, so it runs on this node and ends if the node stops.`;
  init.onProgress?.({ type: 'attached', reason: 'private', text, at: Date.now() });
  return attachedRunner;
}

/** The entry of every interface. It throws like `askOrRecall`. */
export function askVia(agent: Agent, init: RoutedInit, route: Route): Promise<RecalledResult> {
  return streamAnswer(init, (request) => runStages(agent, request, route));
}

/**
 * Runs a job to its end, or shares an equal running job. It uses no cache and no fallback.
 * @throws AmpError AMP-1406 when no agent offers.
 */
export function ask(agent: Agent, init: AskInit): Promise<JobResult> {
  return askVia(agent, init, { runner: attachedRunner, isPlain: true });
}

/**
 * Like `ask`, with the answer cache and the fallback. Cache failures go to `onProblem` and do not fail the request.
 * @throws AmpError as `ask`; AMP-2402 if a private request is to be shared.
 */
export function askOrRecall(agent: Agent, init: RecallInit): Promise<RecalledResult> {
  return askVia(agent, init, { runner: attachedRunner });
}
