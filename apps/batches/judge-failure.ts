/** Decides what a failed call means for its input and for its batch. */
import { maskSecrets, reasonOf } from '../../client/internal.ts';
import { AmpError, type ErrorName, isCodeNamed } from '../../protocol/errors.ts';
import { queueLimits } from '../../protocol/queue/requests.ts';
import type { BatchPause, InputState } from './stored-batch.ts';

export interface FailureFacts {
  /** The skill has a state, is read-only or is idempotent. */
  readonly mayRepeat: boolean;
  /** The batch's budget has refused an LLM call of this input. */
  readonly wasRefused: boolean;
  readonly isCancelled: boolean;
  readonly isFirstTry: boolean;
  /** An agent announces the skill. */
  readonly isServed: boolean;
}

export interface FailureVerdict {
  readonly state: InputState;
  readonly error: string;
  readonly hasStarted: boolean;
  /** Set if every other input would fail in the same way. */
  readonly cause?: BatchPause['cause'] | undefined;
  /** The fault may lie with the skill or with what it needs, rather than with this input. */
  readonly isSuspect?: boolean;
}

/** A call that did not start with one of these would be refused again. */
const refusals: readonly ErrorName[] = [
  'too-large',
  'schema',
  'unknown-key',
  'no-right',
  'bad-usage',
  'wrong-task-state',
];

/** Only the code in a refusal's text survives the libraries of LLMs, and nested calls. */
const modelRefusal = /\bAMP-2703\b/;
/** After a restart, a batch can continue before its model is shared again. */
const modelAbsence = /No machine that is online shares/;

/** An input waits again only if that cannot make a skill act twice. */
export function judgeFailure(thrown: unknown, facts: FailureFacts): FailureVerdict {
  const { mayRepeat, isCancelled, isServed } = facts;
  const known = thrown instanceof AmpError ? thrown : undefined;
  const { outcome, kind } = known?.facts ?? {};
  const hasStarted = outcome !== 'not-started';
  const error = describe(thrown);
  const verdict = { error, hasStarted };

  // Only a call that may be repeated is interrupted.
  if (isCancelled && mayRepeat && outcome !== 'failed') {
    return { ...verdict, state: 'waiting', error: 'It was cancelled while it ran.' };
  }

  const isRefused =
    kind === 'invalid' || kind === 'denied' || (known && isCodeNamed(known.code, ...refusals));
  if (!hasStarted && !isRefused) return { ...verdict, state: 'waiting', cause: 'worker' };

  if (mayRepeat && outcome === 'unknown' && !isServed) {
    return { ...verdict, state: 'waiting', cause: 'worker' };
  }

  const ended = outcome === 'unknown' ? 'unknown' : 'failed';
  const cause = findCause(reasonOf(thrown), facts);
  if (cause !== undefined) return { ...verdict, state: mayRepeat ? 'waiting' : ended, cause };
  return { ...verdict, state: ended, isSuspect: kind !== 'invalid' };
}

function findCause(reason: string, { wasRefused, isFirstTry }: FailureFacts): FailureVerdict['cause'] {
  if (wasRefused) return 'budget';
  if (modelRefusal.test(reason)) return 'model';
  // A later try fails, because the input itself may name a model that nobody has.
  return isFirstTry && modelAbsence.test(reason) ? 'failures' : undefined;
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
