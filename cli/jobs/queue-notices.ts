/** The lines on stderr that tell the user about slow queue requests and about warnings in their replies. */
import type { QueueInit, QueueLink } from '../../client/queue/index.ts';
import { isErrorNamed } from '../../protocol/errors.ts';
import { adviseOnFullStore, type QueueStats } from '../../protocol/queue/task-record.ts';
import { note } from '../terminal/screen.ts';

/** Heuristic: longer than a Raft election, and much shorter than a command's timeout. */
const slowMs = 5_000;

/**
 * Watches a command's agent, and prints one line when a queue request is overdue. Like other progress lines, that line
 * is left out with `--json`. Returns the queue option that prints the first warning of a reply.
 */
export function watchQueueRequests(
  agent: Pick<QueueLink['agent'], 'askNode'>,
  flags: { readonly json?: boolean },
): Pick<QueueInit, 'onWarning'> {
  const askNode = agent.askNode.bind(agent);
  let isQuiet = flags.json === true;
  function noteWait(): void {
    if (!isQuiet) note('Waiting for the nodes that store jobs and queues. To see why, run "ampmesh doctor".');
    isQuiet = true;
  }
  agent.askNode = async (message) => {
    // A recovery is meant to run without a majority.
    if (isQuiet || message.type !== 'queue' || message.do === 'recover') return askNode(message);
    // A long poll is not overdue during its `waitMs`, and the node may give up on it before the timer fires.
    const { waitMs = 0 } = (message.with ?? {}) as { readonly waitMs?: number };
    const timer = setTimeout(noteWait, waitMs + slowMs).unref();
    try {
      return await askNode(message);
    } catch (error) {
      if (isErrorNamed(error, 'no-majority')) noteWait();
      throw error;
    } finally {
      clearTimeout(timer);
    }
  };
  return noteFirstWarning();
}

/** Returns the queue option that prints the first warning of a reply. */
export function noteFirstWarning(): Pick<QueueInit, 'onWarning'> {
  let hasWarned = false;
  return {
    onWarning(warning) {
      if (!hasWarned) note(`Warning: ${warning}`);
      hasWarned = true;
    },
  };
}

export function describeFullStore(queue: string): { readonly what: string; readonly todo: string } {
  return {
    what: `The workers of the queue ${queue} wait, because the work store is full.`,
    todo: adviseOnFullStore(queue),
  };
}

export function noteFullStore({ queue, isStoreFull }: QueueStats): void {
  if (isStoreFull) note(Object.values(describeFullStore(queue)).join(' '));
}
