/** The cache stage: looks a request up before its job, and stores the answer afterwards. `apps/jobs/cache/` has the rules. */

import type { Agent } from '../../../client/connection/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { isPrivateJob } from '../../../protocol/privacy/index.ts';
import {
  keepAnswer,
  type RecalledResult,
  type RecallInit,
  readMeshState,
  recallAnswer,
  recordJob,
} from '../cache/index.ts';
import type { AskInit, JobResult } from '../job/index.ts';

/** @throws AmpError AMP-2402 if a private request is to be shared */
export async function readCache(agent: Agent, init: RecallInit) {
  if (init.isShared === true && init.isPrivate === true) {
    throw new AmpError('AMP-2402', 'A private request cannot be shared.');
  }
  const report = (problem: unknown) => void init.onProblem?.(problem);
  const { earlier, doubt, similar = [], makers = [], restsOn, given } = await recallAnswer(agent, init);
  const isStored = earlier === undefined && (init.answers ?? init.isShared);
  const meshState = isStored && (await readMeshState(agent).catch(report));
  const state = meshState || { at: Date.now() };
  return {
    /** The cached answer, if no job is needed. */
    earlier,
    /** The request with the known claims that concern it. */
    request: { ...init, ...given },
    /** The agents that answered a similar question. */
    makers,

    /** Runs a job, and records it in the knowledge graph of its space. */
    async record(request: AskInit, run: (request: AskInit) => Promise<JobResult>): Promise<JobResult> {
      let finish: ReturnType<typeof recordJob> | undefined;
      let result: JobResult | undefined;
      try {
        result = await run({
          ...request,
          onLog(space) {
            // A requester that joined as a reader records nothing. A private job has no knowledge graph.
            if (space.view().asker === agent.did && !isPrivateJob(space.view())) {
              finish = recordJob(agent, space, given.context ? restsOn : []);
            }
            request.onLog?.(space);
          },
        });
        return result;
      } finally {
        await finish?.(result).catch(report);
      }
    },

    /** Stores the answer if it may be reused. An error gets the answers to similar questions as the fact `similar`. */
    async write(answered: Promise<JobResult>, connect: () => Promise<Agent>): Promise<RecalledResult> {
      const result = await answered.catch((error: unknown) => {
        if (!(error instanceof AmpError) || similar.length === 0) throw error;
        throw new AmpError(error.code, error.what, { ...error.facts, similar }, error);
      });
      const keep = (current: Agent) => keepAnswer(current, init, { result, restsOn, ...state });
      const notRemembered = (await connect().then(keep).catch(report)) ?? doubt;
      return { ...result, ...(notRemembered && { notRemembered }), similar };
    },
  };
}
