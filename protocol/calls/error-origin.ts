/** Where an error arose. `python/ampmesh/calls/error_origin.py` does the same. */
import { AmpError, isCodeNamed, isErrorNamed } from '../errors.ts';
import { type ErrorOrigin, errorOrigins } from './frames.ts';

const causesMax = 8;

/** The errors of other libraries have no facts. */
const marked = new WeakMap<object, ErrorOrigin>();

/** Reads an origin from a message. A later release may know further ones. */
const readOrigin = (given: unknown) => errorOrigins.find((origin) => origin === given);

export function markOrigin<Marked>(error: Marked, origin: ErrorOrigin | undefined): Marked {
  if (origin === undefined) return error;
  if (error instanceof AmpError) Object.assign(error.facts, { origin });
  else if (error instanceof Error) marked.set(error, origin);
  return error;
}

/**
 * The origin of an error that a handler has caught or thrown, also through `cause`. It is `undefined` for the
 * handler's own error, and `budget` only for the budget of the handler's caller.
 */
export function originOf(error: unknown): ErrorOrigin | undefined {
  return listCauses(error)
    .map((cause) => (cause instanceof AmpError ? readFacts(cause) : marked.get(cause)))
    .find((origin) => origin !== undefined);
}

function readFacts({ code, facts }: AmpError): ErrorOrigin | undefined {
  // A budget that the handler has set itself is its own choice, and so is an input that was refused.
  if (facts.origin === 'budget' && facts.isOwnBudget === true) return undefined;
  if (facts.kind === 'invalid') return undefined;

  const isOfAgent =
    facts.outcome !== undefined || isCodeNamed(code, 'nobody-offered') || isCodeNamed(code, 'task-not-done');
  return readOrigin(facts.origin) ?? (isOfAgent ? 'nested' : undefined);
}

/** Whether an error says that an LLM provider is down, or that a called agent could not start. */
export function isOutage(error: unknown): boolean {
  const hasNotStarted = (error: Error) =>
    error instanceof AmpError &&
    (error.facts.outcome === 'not-started' || isErrorNamed(error, 'nobody-offered'));
  const origin = originOf(error);
  return origin === 'llm' || (origin === 'nested' && listCauses(error).some(hasNotStarted));
}

/** Whether the handler of a called agent has thrown by itself. A wrong input may be the cause. */
export function isThrownByCallee(error: unknown): boolean {
  return listCauses(error).some(
    (cause) => cause instanceof AmpError && cause.facts.kind === 'failed' && cause.facts.origin === undefined,
  );
}

/** Whether it is the stored failure of an earlier call with the same idempotency key. Nothing has run again. */
export function isRepetition(error: unknown): boolean {
  return listCauses(error).some((cause) => cause instanceof AmpError && cause.facts.repeats !== undefined);
}

export function listCauses(error: unknown): readonly Error[] {
  const causes: Error[] = [];
  for (let link = error; link instanceof Error && causes.length < causesMax; link = link.cause) {
    causes.push(link);
  }
  return causes;
}
