/** Where a job runs, and what is reported about it meanwhile. */
import type { Agent } from '../../../client/connection/index.ts';
import { hasOwnPermissions } from '../../documents/client/index.ts';
import { admitRequester, listSources } from '../../sources/client/index.ts';
import type { RecallInit } from '../cache/index.ts';
import type { AskInit, JobResult } from '../job/index.ts';

/** Programs decide by `type`. The wording of `text` may change. */
export type RunnerEvent = { readonly text: string; readonly at: number } & (
  | { readonly type: 'stored'; readonly job: string }
  | { readonly type: 'attached'; readonly reason: 'private' | 'no-majority' }
  | { readonly type: 'timeline' }
);

export interface RoutedInit extends RecallInit {
  readonly onProgress?: (event: RunnerEvent) => void;
}

/** Runs one job to its end. The stages before and after it are the same for every runner. */
export interface Runner {
  /** Other nodes store the job, and it continues without its requester. */
  readonly isDetached: boolean;
  /** @throws AmpError AMP-1406 when no agent offers */
  run(agent: Agent, request: RoutedInit): Promise<JobResult>;
  /** Returns the requester's agent, which may have been replaced during a long job. */
  reconnect?(): Promise<Agent>;
}

/** A private job is never detached: other nodes would store it, and their runner lacks the requester's permissions. */
export async function mayDetach(agent: Agent, init: AskInit): Promise<boolean> {
  if (init.isPrivate === true || (init.folders ?? init.audience) !== undefined) return false;
  if (init.label?.length || init.conversation?.some((turn) => turn.privateOwners)) return false;
  if (await hasOwnPermissions(agent)) return false;

  const { sources } = await listSources(agent, {});
  const admissions = sources.map(
    (source) => 'skill' in source && source.isRestricted && admitRequester(agent, source),
  );
  return !(await Promise.all(admissions)).some(Boolean);
}
