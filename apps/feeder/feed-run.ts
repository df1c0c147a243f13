/** The feeder of one run. It waits while another process has the run, and takes it over when that one is lost. */
import type { Agent } from '../../client/connection/index.ts';
import { QueueLink, reasonOf, serveQueue } from '../../client/internal.ts';
import type { QueuedTask, QueueInit } from '../../client/queue/index.ts';
import { feedStage, flowsQueue } from '../../protocol/queue/requests.ts';
import { FeedAttempt } from './feed-attempt.ts';
import type { HeadTask } from './shard-store.ts';

export interface Feeder {
  /** Rejects if the feeder cannot go on, as on a full disk. Resolves only after `stop`. */
  readonly ended: Promise<void>;
  /** The open shards go on, and another feeder can continue at once. */
  stop(): Promise<void>;
}

/** A node that restarts can fail a transfer. So many attempts in a row do not fail for that reason. */
const failuresMax = 5;
const againMs = 2_000;

/**
 * Reads a run's input files and submits them as shards. It continues if the run is retried.
 * @param init `init.owner` must be the key that owns the run
 */
export function feedRun(agent: Agent, init: QueueInit, id: string, onNote: (note: string) => void): Feeder {
  const link = new QueueLink(agent, flowsQueue, { ...init, timeoutMs: Infinity });
  const failed = Promise.withResolvers<never>();
  const notes = new Set<string>();
  let failureCount = 0;

  /** The files of a run are alike, and so are their notes. */
  function noteOnce(note: string): void {
    if (!notes.has(note)) onNote(note);
    notes.add(note);
  }

  async function feed(task: QueuedTask): Promise<unknown> {
    const attempt = new FeedAttempt(agent, link, task as HeadTask, noteOnce);
    const [fed] = await Promise.allSettled([attempt.feed()]);
    task.signal.throwIfAborted();
    if (fed.status === 'fulfilled') return fed.value ?? task.giveBack();

    failureCount = attempt.hasAdvanced ? 1 : failureCount + 1;
    if (failureCount >= failuresMax) failed.reject(fed.reason);
    else noteOnce(`The run cannot be fed now: ${reasonOf(fed.reason)}`);
    return task.giveBack(againMs);
  }

  const worker = serveQueue(link, feed, {
    id,
    stage: feedStage,
    onProblem: ({ message }) => noteOnce(message),
  });
  return { ended: Promise.race([worker.ended, failed.promise]), stop: () => worker.stop({ giveBack: true }) };
}
