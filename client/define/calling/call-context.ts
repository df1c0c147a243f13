/** What a call takes over from the running handler: its trace, its request's terms and its consent to texts. */

import { type RequestTerms, readTraceContext, requestIdOf } from '../../../protocol/calls/index.ts';
import { acceptConsent, type TextConsent, traceIdOf } from '../../calls/index.ts';
import type { Agent } from '../../connection/index.ts';
import type { Scope } from '../handlers/handler-scope.ts';
import { readConsent } from '../tracing/index.ts';
import type { CallInit } from '../types.ts';

export interface CallContext {
  readonly scope: Scope | undefined;
  readonly consent: TextConsent | undefined;
  /** That of the call's own span, if the program has an SDK. */
  readonly traceparent: string | undefined;
  /** That span has joined the program's active one, which other requests may share. */
  readonly sharesTrace?: boolean;
}

/** A handler cannot know why its own request has no consent. So it can end consent, but give none. */
export function chooseConsent(
  { agent, hint }: { readonly agent: Agent; readonly hint: (line: string) => void },
  scope: Scope | undefined,
  init: CallInit = {},
): TextConsent | undefined {
  // A thin agent's own calls have a scope too.
  if (scope === undefined || (scope.isExplicit && scope.traceparent === undefined)) {
    const own = init.showTexts ? acceptConsent(agent.nodeFeatures) : undefined;
    if (init.showTexts && own === undefined) {
      hint('`showTexts` has no effect for an agent with an audience.');
    }
    return own;
  }

  const consent = readConsent(scope);
  // Events and questions cannot say whether they are private, so a listener withdraws the consent to show
  // texts.
  if (init.showTexts === false || (init.onEvent ?? init.onQuestion)) consent?.withdraw();
  if (init.showTexts && !consent?.isGiven) {
    hint('`showTexts: true` has no effect inside a handler. Set it in the first call of the request.');
  }
  return consent;
}

/** A call under a span of the caller's own is still charged to the handler's account, and stays in its chain. */
export function chooseTrace(init: CallInit | undefined, context: CallContext, own: RequestTerms) {
  const { scope, traceparent } = context;
  const inherited = {
    traceparent: traceparent ?? scope?.traceparent,
    tracestate: init?.tracestate ?? scope?.terms?.tracestate,
  };
  const trace = readTraceContext(init?.traceparent === undefined ? inherited : init);

  const terms: RequestTerms = {
    account: own.account ?? scope?.terms?.account,
    payer: own.payer ?? scope?.terms?.payer,
    chain: own.chain,
    requestId: chooseRequestId(init, context),
    tracestate: trace.tracestate,
  };
  return { traceparent: traceparent ?? trace.traceparent, terms };
}

/** Returns an id only if the call's trace does not name its request. */
function chooseRequestId(init: CallInit | undefined, { scope, traceparent, sharesTrace }: CallContext) {
  if (sharesTrace) return traceparent?.split('-')[2];
  if (scope === undefined || init?.traceparent === undefined) return scope?.terms?.requestId;

  // Without an account, another trace that the program has chosen is a job of its own.
  const traceId = traceIdOf(init.traceparent);
  const isSameTrace = scope.traceparent !== undefined && traceIdOf(scope.traceparent) === traceId;
  if (!isSameTrace && scope.terms?.account === undefined) return undefined;

  const id = requestIdOf(scope.traceparent, scope.terms);
  return id === traceId ? undefined : id;
}
