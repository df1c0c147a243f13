/** The cause of a model's failed reply, as its clients learn it. `python/ampmesh/calls/failure_cause.py` does the same. */
import { causeOf, type FailureCause, listCauses, readCause } from '../calls/index.ts';
import { AmpError } from '../errors.ts';
import { parseJson } from './apis/index.ts';
import { modelHeaders, overGrantStatus } from './shared-models.ts';

type ReadHeader = (name: string) => string | null | undefined;

/** With these statuses, a provider refuses one request, and would refuse it again. */
const requestStatuses = [400, 413, 422];
/** A gateway finds no server, or the provider is overloaded. 498 is Groq's, and 529 Anthropic's. */
const outageStatuses = [498, 502, 503, 529];
const networkCodes = /^(E(CONN|HOST|NET|NOTFOUND|AI_AGAIN|TIMEDOUT|PIPE)|UND_ERR_)/;

export const encodeCause = (cause: FailureCause) => encodeURIComponent(JSON.stringify(cause));

/** The cause that the serving node states. Other servers state none, so their status decides. */
export function causeOfReply(status: number, readHeader: ReadHeader, nowMs: number): FailureCause {
  const stated = readHeader(modelHeaders.cause);
  const cause = stated ? readCause(parseJson(decodeURIComponent(stated))) : undefined;
  if (cause !== undefined) return cause;

  const isFinal = readHeader('x-should-retry') === 'false';
  return causeOfStatus(status, isFinal ? undefined : (readPauseMs(readHeader, nowMs) ?? 0));
}

/** @param retryAfterMs is absent if the server advises against another try */
export function causeOfStatus(status: number, retryAfterMs: number | undefined): FailureCause {
  const passing = retryAfterMs === undefined ? undefined : { retryAfterMs };

  if (requestStatuses.includes(status)) return { fault: 'input', isRefused: true };
  if (outageStatuses.includes(status)) return { fault: 'service', ...passing };
  if (status === 429) return passing ? { fault: 'rate', ...passing } : { fault: 'account' };
  if ([401, 402, 403].includes(status)) return { fault: 'account' };

  // The input may have broken the server, so it gets only a few tries.
  const isTransient = status >= 500 || status === 408 || status === 409;
  return { fault: 'input', ...(isTransient && passing) };
}

/** Whether a serving node has refused a call, because its grant does not cover it. A provider's 402 is about credit. */
export function isOverGrant(error: unknown): boolean {
  const status = error instanceof AmpError ? error.facts.status : (error as { status?: unknown })?.status;
  return status === overGrantStatus && causeOf(error)?.isCommon !== true;
}

/** Whether this is an error of a connection. */
export function isOfNetwork(error: unknown): boolean {
  return listCauses(error).some((link) => 'code' in link && networkCodes.test(String(link.code)));
}

/** Whether a connection has ended after it was open, so that its request may have been served. */
export function isBrokenOff(error: unknown): boolean {
  return listCauses(error).some((link) => 'code' in link && brokenCodes.includes(String(link.code)));
}

const brokenCodes = ['ECONNRESET', 'UND_ERR_SOCKET'];

/** Servers state a pause in three forms. @see RFC 9110, 10.2.3 */
export function readPauseMs(readHeader: ReadHeader, nowMs: number): number | undefined {
  const after = readHeader('retry-after') ?? undefined;
  const forms = [
    Number(readHeader('retry-after-ms') ?? undefined),
    Number(after) * 1_000,
    Date.parse(after ?? '') - nowMs,
  ];
  const stated = forms.find(Number.isFinite);
  return stated === undefined ? undefined : Math.max(0, stated);
}
