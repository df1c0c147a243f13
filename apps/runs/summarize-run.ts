/** What all kinds of run have in common, read from the task that stores each. */

import { describeTaskState, showMoment } from '../../client/internal.ts';
import type { Spending } from '../../protocol/budget/spending.ts';
import { printableLine } from '../../protocol/formatting/printable.ts';
import type { CallShown, TaskRecord, TaskSchedule, TaskShown } from '../../protocol/queue/task-record.ts';
import { type BatchShown, readPause } from '../batches/read-batch.ts';
import { type BatchLimit, type BatchProgress, inputStates, readWish } from '../batches/stored-batch.ts';
import type { DetachedProgress } from '../jobs/detached/index.ts';
import { type CallHistory, describeCall } from '../workflows/call-history.ts';
import { describeFlowRun, describeFlowState } from '../workflows/describe-run.ts';
import type { FlowShown } from '../workflows/open-flows.ts';

export const runKinds = ['batch', 'call', 'workflow', 'job', 'schedule'] as const;
export type RunKind = (typeof runKinds)[number];

/** `approval`: the run waits for a person. `failed`: the run has ended, and a part or all of it has not succeeded. */
export type RunState = 'waiting' | 'running' | 'approval' | 'paused' | 'done' | 'failed' | 'cancelled';

export interface RunSummary {
  readonly id: string;
  readonly kind: RunKind;
  /** That of a batch, a schedule or a workflow. */
  readonly name?: string | undefined;
  /** What the run does, in words. */
  readonly what: string;
  readonly state: RunState;
  /** The run's state with the reason, in words. */
  readonly note: string;
  /** The DID of the key that has started it. */
  readonly owner: string;
  /** The person who pays for it, or `token:NAME`. */
  readonly payer?: string | undefined;
  /** For a schedule: its next start. */
  readonly startedAt: number;
  readonly endedAt?: number | undefined;
  readonly spent?: Spending | undefined;
  /** A workflow has failed because a person has denied one of its steps. */
  readonly isDenied?: true | undefined;
  /** For a batch that has begun. */
  readonly counts?: BatchProgress['counts'] | undefined;
  /** For a batch that has begun: the size of its inputs and results. */
  readonly bytes?: number | undefined;
}

export type RunShown = RunSummary &
  (
    | { readonly kind: 'batch'; readonly batch: BatchShown }
    | { readonly kind: 'call'; readonly call: CallHistory }
    | { readonly kind: 'workflow'; readonly workflow: FlowShown }
    | { readonly kind: 'job'; readonly job: TaskShown }
    | { readonly kind: 'schedule'; readonly schedule: TaskSchedule }
  );

export type ShownBatch = RunShown & { readonly kind: 'batch' };

const largestMax = 3;

const nameOfBatch = (id: string) => id.split(':')[0];

function summarizeTask(task: TaskRecord) {
  const { id, owner, addedAt, endedAt, label = '' } = task;
  return {
    id,
    what: label,
    state: readState(task),
    note: describeTaskState(task),
    owner,
    payer: task.payer?.name,
    startedAt: addedAt,
    endedAt,
  };
}

function readState({ state, failure, isDegraded, wait }: TaskRecord): RunState {
  if (state === 'cancelled') return state;
  if (state === 'dead' || failure !== undefined || isDegraded === true) return 'failed';
  if (wait?.problem !== undefined) return 'paused';
  if (wait?.approvals[0] !== undefined) return 'approval';
  return state === 'working' ? 'running' : state;
}

/** @param progress @default that of the task */
export function summarizeBatch(task: TaskRecord, progress?: Pick<BatchProgress, 'counts' | 'bill'>) {
  const { counts, bill } = progress ?? (task.progress as BatchProgress | undefined) ?? {};
  const pause = readPause(task);
  const isCancelled = readWish(task.notes ?? [], {}).isCancelled && task.isDegraded === true;
  const uncancelledState = pause ? 'paused' : readState(task);
  const state = isCancelled ? 'cancelled' : uncancelledState;

  const amounts = listAmounts(counts);
  const reason = state === 'cancelled' ? describeCancellation(task) : task.reason;
  const why = pause ? `paused, because ${describePause(pause)}` : reason;
  return {
    ...summarizeTask(task),
    kind: 'batch',
    name: nameOfBatch(task.id),
    state,
    note: [amounts.join(', ') || describeTaskState(task), why].filter(Boolean).join('; '),
    spent: bill && { calls: bill.calls, tokens: bill.tokens, cost: bill.cost },
    counts,
    bytes: task.storedBytes,
  } satisfies RunSummary;
}

/** Only the keepers give a reason. */
function describeCancellation({ notes = [] }: TaskRecord): string {
  const { text } = notes.find(({ about }) => about === 'cancel') ?? {};
  return text ? `cancelled, because ${printableLine(text, 500)}` : 'cancelled';
}

/** Adds the largest of the viewer's batches to the note of a run that waits for room. */
export function nameLargest<Run extends RunSummary>(run: Run, tasks: readonly TaskRecord[]): Run {
  const largest = tasks
    .flatMap(({ id, storedBytes }) => (storedBytes === undefined ? [] : { id, storedBytes }))
    .sort((a, b) => b.storedBytes - a.storedBytes)
    .slice(0, largestMax)
    .map(({ id, storedBytes }) => `${id} (${(storedBytes / 2 ** 20).toFixed(1)} MiB)`);
  return largest.length === 0
    ? run
    : { ...run, note: `${run.note}. The largest runs: ${largest.join(', ')}` };
}

/** The head of a run of shards waits whenever no feeder has it, while its open shards may still run. */
export function summarizeShards(task: TaskRecord, batch: BatchShown) {
  const { pause, isCancelled, counts, shards } = batch;
  const { isRead, isFed, problem, machine } = shards!;
  const isOpen = task.endedAt === undefined;

  let state = isOpen ? 'running' : readState(task);
  let why = isOpen ? undefined : (problem?.reason ?? task.reason);
  if (isOpen && !isFed) why = `no process on ${machine} feeds it, so only its open shards run`;
  if (pause !== undefined) {
    state = 'paused';
    why = `paused, because ${describePause(pause)}`;
  }
  if (isCancelled && !isFed && counts.running === 0) {
    state = 'cancelled';
    why = state;
  }

  const amounts = [...listAmounts(counts), ...(isRead ? [] : ['more to read'])].join(', ');
  return {
    ...summarizeBatch(task, batch),
    state,
    note: [amounts, why].filter(Boolean).join('; '),
  } satisfies RunSummary;
}

const listAmounts = (counts: BatchProgress['counts'] | undefined) =>
  inputStates.flatMap((state) => (counts?.[state] ? `${counts[state].toLocaleString('en')} ${state}` : []));

export const batchLimitTexts: Readonly<Record<BatchLimit, string>> = {
  servers: 'the slots of the model’s servers. Add servers to make it faster',
  outage: 'the slots of the model’s servers, and some servers are down. `ampmesh models` names them',
  growth: 'nothing yet: it is still opening inputs to fill the free slots',
  workers: 'its workers. Add replicas, or raise the skill’s `concurrency`',
  rate: 'the rate limit of a provider',
  budget: 'its budget',
  option: 'its concurrency. Raise it with `ampmesh run retry --concurrency`',
  inputs: 'nothing: its last inputs are running',
};

function describePause({ cause, reason, untilAt }: NonNullable<BatchShown['pause']>): string {
  const next = untilAt === undefined ? '' : `. It tries again at ${showMoment(untilAt)}`;
  const last = printableLine(reason, 400).replace(/\.$/, '');
  if (cause === 'failures') return `its inputs keep failing (${last})${next}`;
  if (cause === 'model') return `an account refuses its LLM calls (${last})${next}`;
  if (cause === 'store') return `the store has no room for its results (${last})`;
  if (cause === 'service') return `a service that it needs is unavailable (${last})${next}`;
  return cause === 'worker' ? `no agent takes its calls (${last})` : reason;
}

export function summarizeCall(call: CallShown) {
  return { ...summarizeTask(call.task), kind: 'call', what: describeCall(call) } satisfies RunSummary;
}

export function summarizeJob(task: TaskRecord) {
  const { by = [], ...spent } = (task.progress as DetachedProgress | undefined)?.spent ?? {};
  return {
    ...summarizeTask(task),
    kind: 'job',
    spent: by.length > 0 ? spent : undefined,
  } satisfies RunSummary;
}

/** @param shown is absent if the run cannot be read */
export function summarizeWorkflow(task: TaskRecord, shown: FlowShown | undefined) {
  const common = { ...summarizeTask(task), kind: 'workflow', name: task.label } satisfies RunSummary;
  if (shown === undefined) return common;

  const { end, questions, spent, steps, entries } = shown;
  const denied = entries.flatMap((entry) =>
    entry.type === 'decided' && !entry.isApproved && entry.by !== '' ? entry.key.split('/')[0] : [],
  );
  const failed = steps.filter(({ state }) => state === 'failed');
  const isDenied = end === 'failed' && failed.length > 0 && failed.every(({ name }) => denied.includes(name));
  const open = questions.length > 0 ? 'approval' : common.state;
  return {
    ...common,
    ...(isDenied && { isDenied }),
    what: describeFlowRun(shown),
    state: end === 'complete' ? 'done' : (end ?? open),
    note: end === 'failed' && shown.reason ? `failed: ${shown.reason}` : describeFlowState(shown),
    spent: spent.tokens + spent.cost > 0 ? { tokens: spent.tokens, cost: spent.cost } : undefined,
  } satisfies RunSummary;
}

export function summarizeSchedule({
  name,
  owner,
  terms,
  cron,
  timezone,
  nextAt,
  skippedCount,
}: TaskSchedule) {
  const skipped = skippedCount ? `; skipped ${skippedCount} times, because a batch was still running` : '';
  return {
    id: name,
    kind: 'schedule',
    name: nameOfBatch(name),
    what: terms.label ?? '',
    state: 'waiting',
    note: `starts at "${cron}" (${timezone}), next at ${showMoment(nextAt)}${skipped}`,
    owner,
    startedAt: nextAt,
  } satisfies RunSummary;
}
