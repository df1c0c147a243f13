/** Decides what a failed call means for its input and for its batch. Only typed facts decide. */
import { maskSecrets, reasonOf } from '../../client/internal.ts';
import { causeOf, type FailureCause } from '../../protocol/calls/index.ts';
import { AmpError, isErrorNamed } from '../../protocol/errors.ts';
import { factsOf } from '../../protocol/fields-of.ts';
import { queueLimits } from '../../protocol/queue/requests.ts';
import type { BatchPause, InputRecord } from './stored-batch.ts';

export interface FailureFacts {
  /** The input's record from before this try. */
  readonly earlier: Pick<InputRecord, 'lostCount' | 'faultAt'>;
  /** The skill has a state, is read-only or is idempotent. */
  readonly mayRepeat: boolean;
  /** The batch's budget has refused an LLM call of this input. */
  readonly wasRefused: boolean;
  readonly isCancelled: boolean;
  /** An agent announces the skill. */
  readonly isServed: boolean;
  /** True if so many inputs run at once that they wait for each other. */
  readonly isCrowded: boolean;
  readonly doneCount: number;
}

export type Halt = Omit<BatchPause, 'count'>;

export interface FailureVerdict {
  readonly change: Pick<InputRecord, 'state' | 'error' | 'isSafe' | 'lostCount' | 'faultAt'>;
  readonly hasStarted: boolean;
  /** Set if the next input would fail in the same way. */
  readonly halt?: Halt | undefined;
  /** Fewer inputs at once may help. */
  readonly isOverload?: boolean;
  /** The fault may lie with the skill or with what it needs, rather than with this input. */
  readonly isInDoubt?: boolean;
}

/**
 * An input that has lost `suspect` workers runs last and alone. Once it has lost `guilty` workers, the input counts
 * as the cause of their crashes.
 */
export const lostCounts = { suspect: 3, guilty: 5 };

/** An input waits again only if that cannot make a skill act twice. */
export function judgeFailure(thrown: unknown, facts: FailureFacts): FailureVerdict {
  const { mayRepeat, isCancelled, isServed, isCrowded } = facts;
  const { outcome, kind, lostCount } = factsOf(thrown);
  const error = describe(thrown);
  const waiting = { state: 'waiting', error } as const;
  const noWorker = { cause: 'worker', reason: error } as const;

  // Only a call that may be repeated is interrupted.
  if (isCancelled && mayRepeat && outcome !== 'failed') {
    const change = { ...waiting, error: 'It was cancelled while it ran.' };
    return { change, hasStarted: outcome !== 'not-started' };
  }

  if (outcome === 'not-started' && !isRefusedAgain(thrown)) {
    const isOverload = isErrorNamed(thrown, 'overloaded');
    return { change: waiting, hasStarted: false, isOverload, halt: kind === 'lost' ? undefined : noWorker };
  }

  if (mayRepeat && outcome === 'unknown') {
    if (lostCount !== undefined) return judgeLoss(error, facts);
    // Its worker was stopped.
    if (kind === 'cancelled') return { change: waiting, hasStarted: true };
    if (!isServed) return { change: waiting, hasStarted: true, halt: noWorker };
    if (isCrowded) return { change: waiting, hasStarted: true, isOverload: true };
  }

  // The runner's own error may have come after the worker's success, and a retry repeats a failed input.
  const mayHaveActed = outcome === undefined && !mayRepeat && !isRefusedAgain(thrown);
  const ended =
    outcome === 'unknown' || mayHaveActed
      ? ({ state: 'unknown', isSafe: mayRepeat } as const)
      : ({ state: 'failed' } as const);
  const cause = causeOf(thrown);
  const halt = findHalt(cause, error, facts);
  if (halt === undefined) {
    const isInDoubt = kind !== 'invalid' && !cause?.isRefused;
    return { change: { ...ended, error }, hasStarted: true, isInDoubt };
  }

  const change = mayRepeat ? { ...waiting, faultAt: facts.doneCount } : { ...ended, error };
  return { change, hasStarted: true, halt, isOverload: cause?.fault === 'rate' || cause?.fault === 'mesh' };
}

/** Whether a call that did not start would be refused again. */
function isRefusedAgain(thrown: unknown): boolean {
  const { kind } = factsOf(thrown);
  return (
    kind === 'invalid' ||
    kind === 'denied' ||
    isErrorNamed(thrown, 'too-large', 'schema', 'unknown-key', 'no-right', 'bad-usage', 'wrong-task-state')
  );
}

function judgeLoss(error: string, { earlier }: FailureFacts): FailureVerdict {
  const lostCount = (earlier.lostCount ?? 0) + 1;
  if (lostCount < lostCounts.guilty) {
    return { change: { state: 'waiting', error, lostCount }, hasStarted: true };
  }

  const why = `It ends its workers, also when it runs alone: ${error}`;
  return { change: { state: 'failed', error: cut(why), lostCount }, hasStarted: true };
}

function findHalt(cause: FailureCause | undefined, error: string, facts: FailureFacts): Halt | undefined {
  if (facts.wasRefused) return { cause: 'budget', reason: error };
  if (cause === undefined || cause.fault === 'input') return undefined;

  const reason = cut(cause.reason ?? error);
  if (cause.fault === 'account') return { cause: 'model', reason, resetsAt: cause.resetsAt };

  // If others have succeeded since its last such failure, the input itself may name a model that nobody has.
  const { faultAt = Infinity } = facts.earlier;
  const isOwnFault =
    cause.fault === 'service' && cause.retryAfterMs === undefined && facts.doneCount > faultAt;
  return isOwnFault ? undefined : { cause: 'service', reason };
}

/** Without the worker's name, equal errors of several replicas form one group. */
function describe(thrown: unknown): string {
  if (!(thrown instanceof AmpError)) return cut(reasonOf(thrown));

  const { outcome, reason, name } = thrown.facts;
  if (outcome !== 'failed' || typeof reason !== 'string') return cut(thrown.what);
  return cut(
    typeof name === 'string' && !['Error', 'AmpError'].includes(name) ? `${name}: ${reason}` : reason,
  );
}

const cut = (text: string) => maskSecrets(text).slice(0, queueLimits.errorLengthMax).toWellFormed();
