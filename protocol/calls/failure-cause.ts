/**
 * Whose fault a failure is. Whoever knows says so once, and errors, frames and HTTP headers carry it from there.
 * An error without a cause is its input's fault. `python/ampmesh/calls/failure_cause.py` does the same.
 */
import { AmpError, isErrorNamed } from '../errors.ts';
import { listCauses } from './error-origin.ts';
import { type FailureCause, failureCauseForm } from './frames.ts';

/** The errors of other libraries have no facts. */
const marked = new WeakMap<object, FailureCause>();

const meshErrors = [
  'no-node',
  'no-majority',
  'keepers-busy',
  'overloaded',
  'queues-full',
  'store-failed',
] as const;

/** Reads a cause from a message. A later release may know further faults. */
export const readCause = (given: unknown) => failureCauseForm.safeParse(given).data;

export function markCause<Marked>(error: Marked, cause: FailureCause | undefined): Marked {
  if (cause === undefined) return error;

  if (error instanceof AmpError) Object.assign(error.facts, { cause });
  else if (error instanceof Error) marked.set(error, cause);
  return error;
}

/** The cause of an error that a handler has caught or thrown, or the cause of the failed call behind it. */
export function causeOf(error: unknown): FailureCause | undefined {
  for (const link of listCauses(error)) {
    // A handler that exhausts a budget which it set itself has no outside cause to report.
    if (link instanceof AmpError && link.facts.isOwnBudget === true) return undefined;

    const cause = link instanceof AmpError ? readFacts(link) : marked.get(link);
    if (cause !== undefined) return cause;
  }
  return undefined;
}

function readFacts(error: AmpError): FailureCause | undefined {
  const isOfMesh = isErrorNamed(error, ...meshErrors);
  return readCause(error.facts.cause) ?? (isOfMesh ? { fault: 'mesh' } : undefined);
}

/** Whether a call waits for this cause to pass, as long as its deadline allows. */
export function isWaitedOut(cause: FailureCause | undefined): boolean {
  return cause?.retryAfterMs !== undefined && (cause.fault === 'rate' || cause.fault === 'service');
}
