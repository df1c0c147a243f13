/** How a call can fail: what a handler throws to say so, and the error that its caller gets. */

import type { Did } from '../../protocol/brand.ts';
import {
  type CallError,
  type CallErrorKind,
  type CallPayload,
  causeOf,
  hasNotStarted,
  originOf,
  taskRefusal,
} from '../../protocol/calls/index.ts';
import { AmpError, type ErrorCode } from '../../protocol/errors.ts';
import { fieldsOf } from '../../protocol/fields-of.ts';

/** The end of one attempt at one worker. With `error`, the payload is the error's data. */
export interface Outcome extends CallPayload {
  readonly error?: CallError | undefined;
  /** The time that the call has spent in its worker. */
  readonly tookMs?: number | undefined;
}

/** `machine` is set if the worker's machine is silent. */
export type CallFailure = CallError & {
  readonly machine?: string | undefined;
  readonly traceId?: string | undefined;
};

/** Thrown before the work begins, so that the caller may try another replica. */
export class CallRefusal extends Error {
  readonly kind: CallErrorKind;
  /** For the kind `moved`: the replica that the worker suggests. */
  readonly to: Did | undefined;

  constructor(kind: CallErrorKind, message: string, to?: Did) {
    super(message);
    this.kind = kind;
    this.to = to;
  }
}

/** The request lacks the user that its skill needs, or has one that the skill does not believe. */
export class UserRefusal extends CallRefusal {
  static override readonly name = 'UserRefusal';

  constructor(message: string) {
    super('denied', message);
  }
}

export const refuseAsMoved = (to: Did) => new CallRefusal('moved', 'another replica can start it sooner', to);

/** A handler's error with the name and the data that its caller may see. */
export class ReportedError extends Error {
  readonly data: unknown;

  constructor(name: string, message: string, data: unknown) {
    super(message);
    this.name = name;
    this.data = data;
  }
}

const messageCharsMax = 2_000;

export function describeError(error: unknown): CallError {
  // Only the reason is sent. The caller adds its own error code and advice.
  const text = error instanceof AmpError ? error.what : String(fieldsOf(error).message ?? error);
  const message = text.slice(0, messageCharsMax).toWellFormed().replace(/\.$/, '');
  if (error instanceof UserRefusal) return { kind: error.kind, message, name: UserRefusal.name };
  if (error instanceof CallRefusal) return { kind: error.kind, message };
  const origin = originOf(error);
  const cause = causeOf(error);
  return {
    kind: 'failed',
    message,
    name: String(fieldsOf(error).name ?? 'Error').slice(0, 200),
    ...(origin && { origin }),
    ...(cause && { cause }),
  };
}

const codes: Partial<Record<string, ErrorCode>> = {
  deadline: 'AMP-1505',
  unknown: 'AMP-1430',
  overloaded: 'AMP-1431',
  congested: 'AMP-1431',
  denied: 'AMP-1212',
  offline: 'AMP-1408',
};

/** The names of classes that say nothing about a failure. */
const plainNames = new Set(['Error', 'AmpError', UserRefusal.name]);

const advice: Partial<Record<CallError['kind'], string>> = {
  deadline: 'Raise `timeoutMs` if the skill needs longer.',
  invalid: 'Check the input, and that the caller and the worker have the same version of the skill.',
  denied: 'Ask the owner of the skill for access, or an operator to add you to a group in its audience.',
};

/** `facts.outcome` says whether the call is safe to repeat: it is `not-started`, `failed` or `unknown`. `facts.origin` says where a failure arose, and `facts.cause` whose fault it is. */
export function failureOf(
  worker: string,
  skill: string,
  { kind, message, name, machine, origin, cause, traceId }: CallFailure,
  data?: unknown,
): AmpError {
  const startedOutcome = kind === 'failed' ? 'failed' : 'unknown';
  const outcome = hasNotStarted(kind) ? 'not-started' : startedOutcome;
  const verb = { 'not-started': 'did not start', failed: 'failed at', unknown: 'did not finish' }[outcome];
  const lacksUser = kind === 'denied' && name === UserRefusal.name;
  const usual = lacksUser
    ? 'Name the user with `user` or `--user`, as docs/frameworks.md shows.'
    : advice[kind];
  const todo = machine === undefined ? usual : 'Check that machine, or start a replica on another one.';
  const facts = {
    outcome,
    kind,
    reason: message,
    name,
    data,
    ...(machine && { machine }),
    ...(origin && { origin }),
    ...(cause && { cause }),
    ...(traceId && { traceId }),
  };
  const reason = name === undefined || plainNames.has(name) ? message : `${name}: ${message}`;
  return new AmpError(
    codes[kind] ?? 'AMP-1407',
    `${worker} ${verb} ${skill}: ${reason}.`,
    facts,
    undefined,
    todo,
  );
}

/** Why an attempt has not started, and for the kind `moved`, the replica that its worker suggests. */
export interface Refusal {
  readonly error: CallFailure;
  readonly to: Did | undefined;
}

/**
 * Reads the error of `requestTask`. Returns a refusal only if the worker has declined the task in the way in which
 * it would refuse a call.
 */
export function readRefusal(error: unknown): Refusal | undefined {
  if (!(error instanceof AmpError) || error.facts.type !== 'decline') return undefined;

  const { kind, to } = taskRefusal.safeParse(error.facts.refusal).data ?? {};
  if (kind === undefined || !hasNotStarted(kind)) return undefined;
  return { error: { kind, message: String(error.facts.reason) }, to: to as Did | undefined };
}
