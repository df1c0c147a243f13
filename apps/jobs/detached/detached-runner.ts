/** The runner with which `askVia` stores a job on the keepers, and waits for it across lost connections. */

import type { Agent } from '../../../client/connection/index.ts';
import { makeId } from '../../../client/internal.ts';
import { AmpError, type ErrorName, isErrorNamed } from '../../../protocol/errors.ts';
import { pickAskOptions } from '../../../protocol/job/ask-options.ts';
import { describeRedundancy } from '../../../protocol/raft/redundancy.ts';
import { attachedRunner, type RoutedInit, type Runner } from '../ask/index.ts';
import type { JobResult } from '../job/index.ts';
import type { JobLine } from './job-schemas.ts';
import { openJobs, type StartJobInit } from './open-jobs.ts';
import { listenToDraft } from './relay-draft.ts';

type Reconnect = () => Promise<Agent>;

/** Timeout for the keepers' first reply, and the pause between retries. */
const timeoutMs = 3_000;
const outOfReach: readonly ErrorName[] = ['no-node', 'timed-out', 'no-majority'];

/** If the keepers have no majority, the job runs attached. */
export function createDetachedRunner(reconnect: Reconnect): Runner {
  async function run(agent: Agent, request: RoutedInit): Promise<JobResult> {
    const { id = makeId(), onProgress } = request;
    // If the keepers are reachable, they reply that the id is unknown.
    const probe = await openJobs(agent, { timeoutMs })
      .show(id)
      .catch((error: unknown) => error);
    if (!isErrorNamed(probe, 'no-such-task')) {
      const text =
        'Too few nodes are reachable to store this job, so the job ends if its requester disconnects.';
      onProgress?.({ type: 'attached', reason: 'no-majority', text, at: Date.now() });
      return attachedRunner.run(agent, request);
    }
    const { draftTo, stop } = listenToDraft(agent, request);
    try {
      const started = await openJobs(agent).start({
        ...toOrder(request),
        id,
        ...(request.onText && { draftTo }),
      });
      onProgress?.({ type: 'stored', job: id, text: describeRedundancy(started), at: Date.now() });
      return await awaitDetached(reconnect, id, request);
    } finally {
      stop();
    }
  }
  return { isDetached: true, run, reconnect };
}

function toOrder(request: RoutedInit): StartJobInit {
  const { query, files = [], needs, conversation, isByzantine, each, baseCommit, deadlineMs } = request;
  const { context, only, chosen, review } = request;
  return {
    ...pickAskOptions(request),
    query,
    files,
    needs,
    conversation,
    isByzantine,
    each,
    baseCommit,
    deadlineMs,
    ...(context && { context }),
    ...(only && { only }),
    ...(chosen && { chosen }),
    ...(review && { review }),
  };
}

/**
 * Waits for a stored job. `signal` cancels it.
 * @throws AmpError AMP-1406 when no agent offers, AMP-2002 for an unknown job, AMP-2003 for a dead or cancelled one
 */
export async function awaitDetached(
  reconnect: Reconnect,
  id: string,
  { signal, onProgress }: Pick<RoutedInit, 'signal' | 'onProgress'>,
): Promise<JobResult> {
  const nobody = new AbortController();
  const unwanted = AbortSignal.any([nobody.signal, ...(signal ? [signal] : [])]);
  let reported = 0;
  function onLine(line: JobLine): void {
    if (line.number > reported) {
      onProgress?.({ type: 'timeline', text: `${line.who} ${line.text}`, at: line.at });
    }
    reported = Math.max(reported, line.number);
    const { event } = line;
    // The keepers would try again for minutes, and the requester waits.
    if (event?.type === 'nobody-offered') nobody.abort(new AmpError('AMP-1406', event.what));
  }
  for (; ; await new Promise((resolve) => setTimeout(resolve, timeoutMs))) {
    try {
      const jobs = openJobs(await reconnect());
      await jobs.follow(id, onLine, { signal: unwanted }).catch(async (error: unknown) => {
        if (unwanted.aborted) await jobs.cancel(id);
        throw error;
      });
      return await jobs.result(id);
    } catch (error) {
      if (isErrorNamed(error, 'no-such-task')) {
        throw new AmpError('AMP-2002', 'The mesh no longer stores this job.', { id }, error, 'Ask again.');
      }
      if (!isErrorNamed(error, ...outOfReach)) throw error;
    }
  }
}
