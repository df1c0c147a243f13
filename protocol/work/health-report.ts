/** What a node or a queue reports about sick workers. */
import { printableLine } from '../formatting/printable.ts';
import type { Avoidance } from './worker-health.ts';

/** An item of the query `health`. Without a `reason`, the worker is no longer avoided, and is on trial. */
export interface WorkerReport extends Partial<Avoidance> {
  /** The kind of work, such as a skill's name. */
  readonly kind: string;
  readonly agent: string;
  readonly name: string;
  readonly machine?: string | undefined;
}

/** An item of `avoided` in a node's status. It omits the kind of work, which can be the text of a private request. */
export type AvoidedWorker = Omit<WorkerReport, 'kind'>;

/** Says who is avoided, why, and until when. */
export function describeAvoided(worker: AvoidedWorker, nowMs: number, queue?: string) {
  const { name, machine, reason = 'failing', slowdown, untilAt } = worker;
  const who = printableLine(machine === undefined ? name : `${name} on ${machine}`);
  const why = {
    failing: 'its work keeps failing or timing out',
    slow: `it took about ${slowdown} times as long as expected`,
    overdue: 'its work is overdue',
  }[reason];
  const until =
    untilAt === undefined
      ? 'until that work ends'
      : `for another ${Math.max(1, Math.ceil((untilAt - nowMs) / 1_000))} s`;
  const advice =
    queue !== undefined && reason === 'failing'
      ? `To see the errors, run "ampmesh queue tasks ${queue} --errors", with --operator for other people's tasks.`
      : 'Check its output, or run "ampmesh logs" on its machine.';

  return {
    kind: 'worker',
    level: 'note',
    what: `${who} is avoided${queue === undefined ? '' : ` in the queue ${queue}`}, because ${why}.`,
    todo: `Other workers go first ${until}. ${advice}`,
  } as const;
}
