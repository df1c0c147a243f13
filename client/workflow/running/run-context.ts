/** What all parts of a running flow share. */
import { toHex, utf8 } from '../../../protocol/bytes.ts';
import { AmpError } from '../../../protocol/errors.ts';
import type { FileReference } from '../../../protocol/messages.ts';
import type { TaskNote } from '../../../protocol/queue/task-record.ts';
import { type Agent, sha256 } from '../../connection/index.ts';
import type { FlowStep } from '../definition/flow-fields.ts';
import type { BindingRules } from '../definition/flow-rules.ts';
import type { FlowScope } from '../definition/placeholders.ts';
import type { FlowCost, FlowJournal, FlowQuestion } from './flow-journal.ts';
import type { WorkerLoad } from './worker-load.ts';

export interface FlowRun {
  /** Of the run, and of the round in a standing flow. */
  readonly id: string;
  /** Of its flow. */
  readonly name: string | undefined;
  readonly agent: Agent;
  readonly journal: FlowJournal;
  readonly files: readonly FileReference[];
  /** Ends when this process no longer carries the run. */
  readonly lost: AbortSignal;
  /** Ends when its owner cancels it. */
  readonly cancelled: AbortSignal;
  /** Keys of the tasks that look for an agent just now: they share what is left of the budget. */
  readonly seeking: Set<string>;
  readonly load: WorkerLoad;
  /** By earlier rounds of this day. */
  readonly spentToday?: FlowCost;
  rules(): Promise<readonly BindingRules[]>;
  notes(): readonly TaskNote[];
  onNotes(listener: () => void): () => void;
}

export interface StepRun extends FlowRun {
  /** All keys of its entries begin with this and a "/". */
  readonly key: string;
  readonly terms: Pick<FlowStep, 'tries' | 'timeout' | 'does' | 'with'>;
  readonly hasEffect: boolean;
  /** Its agents must say the words of `who`: nearness in meaning is not enough. */
  readonly isStrict?: boolean;
  /** What undoes it, for a person who is asked to allow both. */
  readonly undo?: string | undefined;
  /** Of an undo: the rule under which a person allowed its deed. */
  readonly allowed?: string | undefined;
  readonly scope: FlowScope;
  /** Names of the scope that go along with a task only when `with` says so. */
  readonly withheld?: readonly string[];
  /** Ends when no further task of the step is to begin. */
  readonly signal: AbortSignal;
  /** Undoing, and telling a person, go on when the budget is used up. */
  readonly isBeyondBudget?: boolean;
  /** Asked only when no other fits as well. */
  readonly shunned?: readonly string[];
  /** In place of waiting for a person: returns when it is allowed, and throws otherwise. */
  readonly allow?: (question: FlowQuestion) => void;
}

export function stepFailure(what: string): AmpError {
  return new AmpError('AMP-2602', what);
}

/** Why a step failed. @throws any other error: that is the carrier's trouble, and another goes on. */
export function reasonOfStep(error: unknown): string {
  if (error instanceof AmpError && (error.code === 'AMP-2602' || error.code === 'AMP-2603'))
    return error.what;
  throw error;
}

/** As `Promise.all`, but nothing is still at work when it throws. */
export async function allEnded<Value>(all: readonly Promise<Value>[]): Promise<Value[]> {
  await Promise.allSettled(all);
  return Promise.all(all);
}

/** Waits for `ms`, or for the first event of `subscribe`. @throws the signal's reason */
export async function restUnlessAborted(
  ms: number,
  signal: AbortSignal,
  subscribe?: (wake: () => void) => () => void,
): Promise<void> {
  signal.throwIfAborted();
  const { promise, resolve } = Promise.withResolvers<void>();
  const wake = () => resolve();
  const timer = Number.isFinite(ms) ? setTimeout(wake, ms) : undefined;
  const unsubscribe = subscribe?.(wake);
  signal.addEventListener('abort', wake);
  await promise;
  clearTimeout(timer);
  unsubscribe?.();
  signal.removeEventListener('abort', wake);
  signal.throwIfAborted();
}

export function markOfFacts(...facts: readonly unknown[]): string {
  return toHex(sha256(utf8(JSON.stringify(facts)))).slice(0, 16);
}
