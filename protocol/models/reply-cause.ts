/** The cause of a model's failed reply, as its clients learn it. `python/ampmesh/calls/failure_cause.py` does the same. */
import {
  causeOf,
  type FailureCause,
  listCauses,
  markCause,
  markOrigin,
  originOf,
  readCause,
} from '../calls/index.ts';
import { AmpError } from '../errors.ts';
import { parseJson } from './apis/index.ts';
import { modelHeaders, overGrantStatus } from './shared-models.ts';

type ReadHeader = (name: string) => string | null | undefined;

/** With these, a provider refuses one request, and would refuse it again. */
const requestStatuses = [400, 413, 422];
/** A gateway finds no server, or the provider is overloaded. 498 is Groq's, and 529 Anthropic's. */
const outageStatuses = [498, 502, 503, 529];
const networkCodes = /^(E(CONN|HOST|NET|NOTFOUND|AI_AGAIN|TIMEDOUT|PIPE)|UND_ERR_)/;

export const encodeCause = (cause: FailureCause) => encodeURIComponent(JSON.stringify(cause));

/** The cause that the serving node states. Other servers state none, so their status decides. */
export function causeOfReply(status: number, readHeader: ReadHeader): FailureCause {
  const stated = readHeader(modelHeaders.cause);
  const cause = stated ? readCause(parseJson(decodeURIComponent(stated))) : undefined;
  if (cause !== undefined) return cause;

  const isFinal = readHeader('x-should-retry') === 'false';
  return causeOfStatus(status, isFinal ? undefined : (readPauseMs(readHeader) ?? 0));
}

/** @param retryAfterMs is absent if the server advises against another try */
export function causeOfStatus(status: number, retryAfterMs: number | undefined): FailureCause {
  const passing = retryAfterMs === undefined ? undefined : { retryAfterMs };

  if (requestStatuses.includes(status)) return { fault: 'input', isRefused: true };
  if (outageStatuses.includes(status)) return { fault: 'service', ...passing };
  if (status === 429) return passing ? { fault: 'rate', ...passing } : { fault: 'account' };
  if ([401, 402, 403].includes(status)) return { fault: 'account' };

  // The input may have broken the server, so it gets only a few tries.
  const mayPass = status >= 500 || status === 408 || status === 409;
  return { fault: 'input', ...(mayPass && passing) };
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

/** Servers state a pause in three forms. @see RFC 9110, 10.2.3 */
export function readPauseMs(readHeader: ReadHeader): number | undefined {
  const after = readHeader('retry-after') ?? undefined;
  const forms = [
    Number(readHeader('retry-after-ms') ?? undefined),
    Number(after) * 1_000,
    Date.parse(after ?? '') - Date.now(),
  ];
  const stated = forms.find(Number.isFinite);
  return stated === undefined ? undefined : Math.max(0, stated);
}

/**
 * Gives the error of an LLM call its cause, and marks it as its provider's unless the request is at fault.
 * @param isOwnCode it comes from the function of `think`, where only an HTTP status or a network error counts
 */
export function markProviderFailure(error: unknown, isOwnCode: boolean): unknown {
  const links: Readonly<Record<string, unknown>>[] = listCauses(error).map((link) =>
    link instanceof AmpError ? link.facts : { ...link },
  );
  const answered = links.find(({ status, statusCode }) => typeof (status ?? statusCode) === 'number');

  const cause = causeOf(error) ?? findCause(answered, isOfNetwork(error), links[0]?.retryAfterMs);
  const isProviders = cause === undefined ? !isOwnCode : !cause.isRefused;
  if (isProviders && originOf(error) === undefined) markOrigin(error, 'llm');
  return markCause(error, cause);
}

/** The libraries of OpenAI, Anthropic and Vercel keep the status and the headers in their errors. */
function findCause(
  answered: Readonly<Record<string, unknown>> | undefined,
  isUnreachable: boolean,
  statedMs: unknown,
): FailureCause | undefined {
  const retryAfterMs = typeof statedMs === 'number' ? statedMs : undefined;
  if (answered === undefined) {
    if (isUnreachable) return { fault: 'service' };
    return retryAfterMs === undefined ? undefined : { fault: 'input', retryAfterMs };
  }

  const status = Number(answered.status ?? answered.statusCode);
  const headers = (answered.headers ?? answered.responseHeaders) as Headers | Record<string, string>;
  if (status < 400) return undefined;
  if (!headers) return causeOfStatus(status, retryAfterMs ?? (status === 429 ? 0 : undefined));

  return causeOfReply(status, (name) =>
    typeof headers.get === 'function' ? headers.get(name) : (headers as Record<string, string>)[name],
  );
}
