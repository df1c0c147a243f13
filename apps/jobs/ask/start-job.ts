/** Starts a job and returns a handle at once. */
import type { Agent } from '../../../client/connection/index.ts';
import { makeId } from '../../../client/internal.ts';
import type { AskInit, JobResult } from '../job/index.ts';
import { ask } from './ask.ts';

export interface JobHandle {
  /** Available before the request is sent. It equals `JobResult.id`, because such a job is never coalesced. */
  readonly id: string;
  /** @throws AmpError AMP-1406 when no agent offers */
  readonly result: Promise<JobResult>;
  /** Ends the job early. `result` then holds what there is. */
  stop(): void;
}

/** `run` may wrap `ask`, as `askOrRecall` does. */
export function startJob<Init extends AskInit>(
  agent: Agent,
  init: Init,
  run: (agent: Agent, init: Init) => Promise<JobResult> = ask,
): JobHandle {
  const { id = makeId() } = init;
  const stopped = new AbortController();
  const signal = AbortSignal.any([stopped.signal, ...(init.signal === undefined ? [] : [init.signal])]);
  return { id, result: run(agent, { ...init, id, signal }), stop: () => stopped.abort() };
}
