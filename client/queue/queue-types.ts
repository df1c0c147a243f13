/** The public types of the queue API. */

import type { Payer } from '../../protocol/calls/index.ts';
import type { FileReference } from '../../protocol/messages.ts';
import type { Outsider, QueueWith } from '../../protocol/queue/requests.ts';
import type {
  QueuedState,
  QueueSettings,
  QueueStats,
  ScheduleOverlap,
  TaskClaimed,
  TaskNote,
  TaskRecord,
  TaskSchedule,
  TaskShown,
} from '../../protocol/queue/task-record.ts';
import type { KeptState } from './durable-state.ts';

export interface AddTaskInit {
  /** An idempotency key: adding the same id again creates no second task. @default a new one */
  readonly id?: string | undefined;
  /** @internal For an operator: the task whose owner and payer this one gets. */
  readonly continues?: string | undefined;
  /** A display name. */
  readonly label?: string | undefined;
  /** The priority, from -1,000 to 1,000. Higher values start first. @default 0 */
  readonly priority?: number | undefined;
  readonly delayMs?: number | undefined;
  /** Tasks with the same key start in the order in which they were added, at most `limit` at a time. */
  readonly key?: string | undefined;
  /** The number of tasks with this `key` that may run at once. @default 1 */
  readonly limit?: number | undefined;
  /** Ids of tasks in this queue that must be done first. A dead or cancelled one blocks this task until it is retried. */
  readonly after?: string[] | undefined;
  /** A selector such as `web1` or `role=gpu`. The task waits for a worker on one of these machines. */
  readonly on?: string | undefined;
  /** Reserved together while the task runs: no two running tasks have overlapping keys. `a` overlaps `a/b`. */
  readonly keys?: string[] | undefined;
  /** The maximum number of attempts. @default the queue's setting */
  readonly tries?: number | undefined;
  /** Time limit of one attempt, even if its worker keeps renewing the lease. */
  readonly timeoutMs?: number | undefined;
  /** The task becomes a dead letter if it has no result this long after it was due. */
  readonly deadlineMs?: number | undefined;
  /** Files from `agent.blobs.put`. The keepers store them with the task. */
  readonly files?: readonly FileReference[] | undefined;
  /** @internal @default the running handler's */
  readonly payer?: Payer | undefined;
}

/** One attempt at a task, as its worker sees it. */
export interface QueuedTask<Value = unknown, State = unknown>
  extends KeptState<State>,
    Pick<TaskClaimed, 'id' | 'key' | 'owner' | 'addedAt' | 'isLastTry' | 'leftMs' | 'after'> {
  readonly value: Value;
  readonly files: readonly FileReference[];
  /** 1 for the first attempt, and higher for each later one: other systems can fence by it. */
  readonly attempt: number;
  /** Aborted when the attempt can no longer succeed: it was cancelled, timed out, or reassigned. */
  readonly signal: AbortSignal;
  /** The last value that an earlier attempt passed to `progress`. */
  readonly lastProgress: unknown;
  /** @internal Who has added a workflow run or a call, if the keepers do not trust that caller with every state. */
  readonly outsider?: Outsider | undefined;
  /** @internal Who pays for its LLM calls. The pass is renewed with the lease. */
  readonly payer?: Payer | undefined;
  /** Reports progress, in up to 8,000 characters of JSON. `show` returns the latest value. */
  progress(told: unknown): void;
  /** The notes sent to a workflow, as of the last lease renewal. */
  notes(): readonly TaskNote[];
  /** Calls `listener` when `notes` has changed. Returns a function that removes the listener. */
  onNotes(listener: () => void): () => void;
  /** Keep these files with the result. */
  attach(...files: readonly FileReference[]): void;
  /** Marks the result as degraded, meaning that part of it is missing. */
  degrade(): void;
  /** Put the task back without using up a try. */
  giveBack(delayMs?: number): never;
  /** Fail without further tries. */
  giveUp(reason: string): never;
}

export type SuspendTerms = Omit<QueueWith<'suspend'>['tasks'][number], 'id' | 'fencing'>;

/** One attempt at a task of a state queue. */
export interface KeyedTask extends QueuedTask<string, string>, Pick<TaskClaimed, 'heartbeat'> {
  /**
   * Confirms that the lease still holds. Call it before a side effect. It returns a promise only if it must ask the
   * keepers, and the promise rejects if the lease has ended.
   */
  confirmLease(): Promise<void> | undefined;
  /** The call was cancelled or has missed its deadline, and this attempt only undoes its steps. */
  readonly isUndoing: boolean;
  /** Aborts with `signal`, and when the attempt begins to undo its steps. */
  readonly halted: AbortSignal;
  halt(): void;
  /** Rejects when the leader asks for an undo, because a handler may ignore its signal. */
  unlessHalted<Value>(work: Promise<Value>): Promise<Value>;
  /** Resolves when the keepers have stored the step. */
  record(step: string, text: string): Promise<void>;
  /** Ends the attempt. The call keeps its key, and is claimed again when its wait is over. */
  suspend(terms: SuspendTerms): never;
  /** Leaves the deadline to the leader, because it may move. */
  dropTimeout(): void;
}

export interface ServeQueueInit {
  /** Tasks that this worker holds at once. @default 1 */
  readonly concurrency?: number | undefined;
  /** How often a changed `task.state` is saved, ms. @default 60,000 */
  readonly checkpointMs?: number | undefined;
  /** The keepers accepted this worker's result. */
  readonly onAccepted?: (task: Pick<QueuedTask, 'id' | 'attempt'>) => void;
  /** Called for errors outside the work function. @default the agent's `error` event */
  readonly onProblem?: (problem: Error) => void;
}

export interface QueueWorker {
  /** Resolves after `stop`, or when the agent was closed; rejects when the queue cannot be served any more. */
  readonly ended: Promise<void>;
  /** Claim no more, and wait for running tasks; with `giveBack` they are interrupted and go to others. */
  stop(init?: { readonly giveBack?: boolean }): Promise<void>;
}

/** Each method resolves once a majority of the keepers has stored it. @throws AmpError AMP-2001 without one. */
export interface Queue<Value = unknown, Result = unknown> {
  readonly name: string;
  /** Adds a task with any JSON value and resolves with its id. Concurrent calls are batched, in order. */
  add(value: Value, init?: AddTaskInit): Promise<string>;
  addAll(values: Iterable<Value>, init?: Omit<AddTaskInit, 'id'>): Promise<readonly string[]>;
  /** Starts a worker. The return value of `work` is the task's result, and an exception fails the attempt. */
  serve<State = unknown>(
    work: (task: QueuedTask<Value, State>) => Result | Promise<Result>,
    init?: ServeQueueInit,
  ): QueueWorker;
  /**
   * Waits for a task's result. @throws AmpError AMP-2003 if the task is dead or cancelled, AMP-2002 if it does not
   * exist.
   */
  result(id: string, init?: { readonly signal?: AbortSignal | undefined }): Promise<Result>;
  show(id: string): Promise<TaskShown>;
  /** Lists the tasks in a state, the oldest first. `dead` tasks are the dead letters. */
  list(state: QueuedState): AsyncIterable<TaskRecord>;
  cancel(id: string): Promise<TaskShown>;
  /** Cancels all of the caller's waiting or working tasks, or deletes all in an ended state. Returns their number. */
  clear(state: QueuedState): Promise<number>;
  /** Deletes these tasks with their results. Returns the ids that remain, because they are not done or not the caller's. */
  remove(ids: readonly string[]): Promise<string[]>;
  /** Deletes the queue with all its tasks, results, schedules and settings. Needs the operator's token. */
  delete(): Promise<void>;
  /**
   * Send a dead, cancelled or degraded task again, with all its tries, from its last checkpoint. With `force`, a
   * durable call that has stopped on another path continues on that path.
   */
  retry(id: string, init?: { readonly force?: boolean | undefined }): Promise<TaskShown>;
  /** Begin again from a checkpoint, or from 0. Later checkpoints and the result are marked superseded. */
  rollback(id: string, to: number): Promise<TaskShown>;
  /** Add this task at each time of a cron pattern; the time zone defaults to UTC, and `overlap` to `allow`. */
  schedule(
    name: string,
    when: {
      readonly cron: string;
      readonly timezone?: string | undefined;
      readonly overlap?: ScheduleOverlap | undefined;
    },
    value: Value,
    init?: Omit<AddTaskInit, 'id' | 'delayMs' | 'after' | 'keys' | 'on'>,
  ): Promise<TaskSchedule>;
  /** Removes a schedule. Resolves with false if it did not exist. */
  unschedule(name: string): Promise<boolean>;
  /** `null` removes the `audience` or the `daily` budget. */
  configure(
    settings: {
      readonly [Name in keyof QueueSettings]?:
        | QueueSettings[Name]
        | undefined
        | (Name extends 'audience' | 'daily' ? null : never);
    },
  ): Promise<QueueSettings>;
  stats(): Promise<QueueStats>;
}
