/** Finds the cause in the error of any LLM library. */
import {
  causeOf,
  type FailureCause,
  listCauses,
  markCause,
  markOrigin,
  originOf,
} from '../../../protocol/calls/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { causeOfReply, causeOfStatus, isOfNetwork } from '../../../protocol/models/reply-cause.ts';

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

  const readHeader = (name: string) =>
    typeof headers.get === 'function' ? headers.get(name) : (headers as Record<string, string>)[name];
  return causeOfReply(status, readHeader, Date.now());
}
