import type { KeptTerms } from '../kept-calls.ts';
import type { AccountAddress } from './account.ts';
import type { Chain } from './chain.ts';
import type { Origin } from './origin.ts';
import type { Payer } from './payer.ts';

/** What a request passes on to all of its nested work. */
export interface RequestTerms {
  /** Limits and counts its LLM calls. */
  readonly account?: AccountAddress | undefined;
  /** Pays for the request's LLM calls. */
  readonly payer?: Payer | undefined;
  /** The call's user and its listener. */
  readonly origin?: Origin | undefined;
  /** The events that have caused it. */
  readonly chain?: Chain | undefined;
  /** The caller consents to texts in spans. */
  readonly consent?: boolean | undefined;
  /** Names the request if a program's own spans have put this call into another trace. @see requestIdOf */
  readonly requestId?: string | undefined;
  /** Set for an input of a batch, if its worker keeps the call. It is not passed on. */
  readonly kept?: KeptTerms | undefined;
  /** The W3C `tracestate` of other vendors. It is passed on, and decides nothing. */
  readonly tracestate?: string | undefined;
}

/** What a handler's scope keeps. Only the handler itself may pass on a user, a listener or consent. */
export function toScopeTerms({ account, payer, chain, requestId, tracestate }: RequestTerms): RequestTerms {
  return { account, payer, chain, requestId, tracestate };
}

/** The id by which a worker counts a job's budget and lends a slot. The calls of one request usually share a trace. */
export function requestIdOf(
  traceparent: string | undefined,
  terms: RequestTerms | undefined,
): string | undefined {
  return terms?.requestId ?? traceparent?.slice(3, 35);
}
