/** A cluster's Slurm job in words, for `cluster status` and `status`. */
import { countOf } from '../../../protocol/formatting/count-of.ts';
import { type ClusterPlan, type HostHealth, quoteCommand } from '../cluster-plan.ts';
import { countResubmissions } from './cluster-job.ts';
import type { JobState } from './slurm.ts';

/** The usual reasons of pending jobs. @see https://slurm.schedmd.com/job_reason_codes.html */
const reasons: readonly (readonly [RegExp, string])[] = [
  [/^Resources$/, 'The machines or GPUs that it needs are in use.'],
  [/^Priority$/, 'Other jobs are ahead of it in the queue.'],
  [/^BeginTime$/, 'It may not start yet, as after a requeue.'],
  [/^JobHeld/, 'It is held until "scontrol release".'],
  [/^ReqNodeNotAvail|^Nodes required/, 'A machine that it needs is down, drained or reserved.'],
  [/^Partition(Time|Node)Limit$|^PartitionConfig$/, 'It asks for more than its partition allows.'],
  [/^(QOS|Assoc)/, 'A limit of your account or its QOS holds it back.'],
];

export function describeOpenJob(
  id: string,
  { state, reason = 'None', timeLeft, startsAt }: JobState,
): string {
  const head = `The Slurm job ${id} is ${state}`;
  if (state === 'RUNNING') return `${head}, ${timeLeft ? `with ${timeLeft} left` : 'without a time limit'}.`;
  if (state !== 'PENDING') return `${head}.`;

  const meaning = reasons.find(([pattern]) => pattern.test(reason))?.[1];
  const start = startsAt && `Slurm expects it to start at ${startsAt}.`;
  return [`${head} (${reason}).`, meaning, start].filter(Boolean).join(' ');
}

/** Says how the last job has ended, and what follows. */
export function describeEndedJob(plan: ClusterPlan, reports: readonly HostHealth[], cluster: string): string {
  const again = `${quoteCommand('up', cluster)} submits another job, which continues any waiting batch.`;
  if (plan.ended === undefined) return `The cluster has stopped. ${again}`;

  const { id, state } = plan.ended;
  // Tasks that obey the notice end before the limit, so Slurm calls their job completed.
  const isTimeUp =
    state === 'TIMEOUT' || (state !== 'CANCELLED' && reports.some(({ end }) => end === 'notice'));
  const how = isTimeUp ? 'has reached its time limit' : `has ended${state ? ` (${state})` : ''}`;
  return `The Slurm job ${id} ${how}. ${describeResubmissions(plan) ?? again}`;
}

export function describeResubmissions(plan: ClusterPlan): string | undefined {
  const count = countResubmissions(plan);
  if (count === 0) return undefined;
  return `Up to ${countOf(count, 'further job')} will be submitted, while a batch waits for the cluster's skills.`;
}
