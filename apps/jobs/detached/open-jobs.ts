/** The client API for detached jobs: start one, and fetch its result later from any node. */
import { type Agent, type AgentKey, readAgentKey } from '../../../client/connection/index.ts';
import { openQueue, QueueLink, readRequesterIdentity } from '../../../client/internal.ts';
import type { AddTaskInit, Queue, QueueInit } from '../../../client/queue/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { jobsQueue, taskStates } from '../../../protocol/queue/requests.ts';
import type { KeeperShown, TaskRecord, TaskShown } from '../../../protocol/queue/task-record.ts';
import type { KeeperCounts } from '../../../protocol/raft/redundancy.ts';
import type { AskInit, JobResult } from '../job/index.ts';
import {
  type DetachedProgress,
  deliveryMs,
  type JobLine,
  type JobOrder,
  jobFormat,
  restoreJobResult,
  type StoredJobResult,
} from './job-schemas.ts';

export interface StartJobInit
  extends Omit<JobOrder, 'format'>,
    Pick<AskInit, 'files'>,
    Pick<AddTaskInit, 'id' | 'priority'> {
  /** Time limit from now, after which the partial result is returned. @default a day */
  readonly deadlineMs?: number | undefined;
}

interface Stoppable {
  readonly signal?: AbortSignal | undefined;
}

export interface Jobs extends Pick<Queue, 'show' | 'cancel' | 'retry' | 'rollback'> {
  /** Resolves once a majority of the `keeperCount` keepers has stored the job and its files. */
  start(init: StartJobInit): Promise<{ readonly id: string } & KeeperCounts>;
  /** The oldest first. */
  list(): Promise<readonly TaskRecord[]>;
  /** Streams the job's timeline, and resolves when the job has ended. */
  follow(id: string, onLine: (line: JobLine) => void, init?: Stoppable): Promise<TaskShown>;
  /** Wait for it. @throws AmpError AMP-2003 when the job is dead or cancelled, AMP-2002 when there is none. */
  result(id: string, init?: Stoppable): Promise<JobResult>;
  /**
   * Returns the key with which to call `rateAnswer` for this job, or `undefined` if it formed no team. It waits and
   * throws like `result`.
   */
  askerKey(id: string): Promise<AgentKey | undefined>;
}

/**
 * `follow` polls, because the leader has no long poll for progress. A
 * runner reports progress at most this often, so an event would gain little.
 */
const followMs = 500;
const labelLength = 200;

export function openJobs(agent: Agent, init: QueueInit = {}): Jobs {
  const queue = openQueue<JobOrder, StoredJobResult>(agent, jobsQueue, init);
  const { show, cancel, retry, rollback } = queue;
  return {
    show: async (id) => hideAskerKey(await show(id)),
    cancel,
    retry,
    rollback,
    async start({ files, id, priority, deadlineMs = 86_400_000, ...order }) {
      if (order.audience !== undefined) {
        throw new AmpError(
          'AMP-1502',
          'A question with an audience cannot be detached, because other nodes would store it.',
        );
      }
      if (order.conversation?.some((turn) => turn.privateOwners !== undefined)) {
        throw new AmpError(
          'AMP-1502',
          'A conversation about a private folder cannot be detached, because other nodes would store it.',
        );
      }
      const { items, explain } = await new QueueLink(agent, undefined, init).call<KeeperShown>('keepers', {});
      const label = order.query.slice(0, labelLength).toWellFormed();
      const own = await readRequesterIdentity(agent);
      const orderedBy = own?.identity.person === undefined ? undefined : own.credential;
      const terms = { id, label, files, priority, deadlineMs: Math.ceil(deadlineMs) + deliveryMs };
      return {
        id: await queue.add({ format: jobFormat, ...order, ...(orderedBy && { orderedBy }) }, terms),
        keeperCount: items.length,
        silentCount: items.filter(({ isHeard }) => !isHeard).length,
        ...(explain.external && { external: explain.external }),
      };
    },
    async list() {
      // A job that changes state during the listing appears twice; keep the later record.
      const jobs = new Map<string, TaskRecord>();
      for (const state of taskStates) for await (const job of queue.list(state)) jobs.set(job.id, job);
      return [...jobs.values()].sort((a, b) => a.addedAt - b.addedAt);
    },
    async follow(id, onLine, { signal } = {}) {
      for (let told = 0; ; await new Promise((resolve) => setTimeout(resolve, followMs))) {
        signal?.throwIfAborted();
        const job = await show(id);
        for (const line of (job.progress as DetachedProgress | undefined)?.lines ?? []) {
          const missed = line.number - told - 1;
          if (missed > 0) {
            onLine({
              ...line,
              event: { type: 'skipped' },
              who: '…',
              text: `${missed} earlier lines are not kept`,
            });
          }
          if (missed >= 0) onLine(line);
          told = Math.max(told, line.number);
        }
        if (job.endedAt !== undefined) return hideAskerKey(job);
      }
    },
    result: async (id, waiting) => restoreJobResult(await queue.result(id, waiting)),
    async askerKey(id) {
      const { askerKey } = await queue.result(id);
      return askerKey === undefined ? undefined : readAgentKey(askerKey);
    },
  };
}

/** Removes the requester's private key from a result, because results get printed and shared. */
function hideAskerKey(job: TaskShown): TaskShown {
  if (job.result?.value == null) return job;
  const { askerKey: _askerKey, ...value } = job.result.value as StoredJobResult;
  return { ...job, result: { ...job.result, value } };
}
