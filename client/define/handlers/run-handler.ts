/** Runs the handlers that are no skills in their scopes: reactions, and replies such as bids, offers and ballots. */

import type { Did } from '../../../protocol/brand.ts';
import {
  type AccountAddress,
  type RequestTerms,
  readTraceContext,
  toReplyAccount,
  toScopeTerms,
} from '../../../protocol/calls/index.ts';
import { thinkingLimits } from '../../../protocol/models/thinking.ts';
import { startSpan } from '../../calls/index.ts';
import { sleep } from '../../connection/index.ts';
import { endScope } from '../../scope/index.ts';
import {
  hasRequesterLeft,
  isStillWanted,
  relayReports,
  reportUnknown,
  whileWanted,
} from '../../thinking/index.ts';
import { openHandlerSpan, type TracedHandler } from '../tracing/index.ts';
import type { Self } from '../types.ts';
import { openScope, runToEnd, type Scope, type ScopeTerms } from './handler-scope.ts';

type Handler<Value> = (self: Self) => Value | Promise<Value>;
type SelfIn = (scope: Scope) => Self;

export interface HandlerTerms extends ScopeTerms {
  /** If this is absent, the handler has no span. */
  readonly traced?: TracedHandler & {
    readonly agent: string;
    /** The `traceparent` of its span's parent. @default `traceparent` */
    readonly parent?: string | undefined;
  };
}

interface ReplyTerms extends Pick<HandlerTerms, 'from' | 'traceparent' | 'terms' | 'consent' | 'traced'> {
  /** Aborted when the requester no longer waits for the reply. */
  readonly signal: AbortSignal;
  readonly deadlineAt: number;
}

interface HandlerRequest extends Pick<HandlerTerms, 'traced' | 'consent'>, Pick<RequestTerms, 'payer'> {
  readonly from: Did;
  readonly account: AccountAddress | undefined;
  readonly deadlineAt: number;
  readonly traceparent: string | undefined;
  /** The request has waited for this agent's start, so its requester may have gone on. */
  readonly isOld?: boolean | undefined;
}

/** An abort without a reason would build an exception for each handler. */
const handlerEnded = new Error('the handler has ended');

export async function runHandler<Value>(
  selfIn: SelfIn,
  { traced, ...terms }: HandlerTerms,
  handler: Handler<Value>,
): Promise<Value> {
  const { signal, consent } = terms;
  const given = readTraceContext(terms).traceparent;
  const span =
    traced &&
    openHandlerSpan(traced.agent, traced, {
      parent: given && (traced.parent ?? given),
      consent,
      signal,
    });
  const traceparent = span?.traceparent ?? given ?? startSpan(undefined).trace;
  const scope = openScope({ ...terms, traceparent });
  const self = selfIn(scope);
  let hasFailed = true;

  try {
    const run = () => runToEnd(scope, () => handler(self));
    const value = await (span?.run(run) ?? run());
    hasFailed = false;
    return value;
  } finally {
    if (endScope(scope, hasFailed)) await reportUnknown(self.agent, scope);
  }
}

/**
 * Runs a bid, an offer or a ballot. Once its requester has enough, it is cancelled as soon as it or its nested work
 * waits for an LLM or a person, and otherwise after five minutes. A requester that leaves cancels it at once.
 */
export async function runReply<Value>(
  { agent, signal: stopped }: Self,
  selfIn: SelfIn,
  { signal: unwanted, deadlineAt: wantedUntil, terms: given, ...asked }: ReplyTerms,
  handler: Handler<Value>,
): Promise<Value> {
  const account = toReplyAccount(given?.account);
  const cancelled = new AbortController();
  const ended = new AbortController();
  const costs = new Set<unknown>();
  let life: Scope['life'] | undefined;

  function enter(scope: Scope): Self {
    life = scope.life;
    return selfIn(scope);
  }

  function cancel(): void {
    if (!ended.signal.aborted) cancelled.abort(unwanted.reason);
  }

  function onCost(wait: unknown, isOpen: boolean): boolean {
    if (isOpen) costs.add(wait);
    else costs.delete(wait);
    // Every reply for an account gets its cost reports. A handler that has asked no other agent did not cause them.
    if (isOpen && life?.hasAskedOthers) life.hasHadCost = true;

    if (isOpen && unwanted.aborted) cancel();
    return cancelled.signal.aborted;
  }

  function onUnwanted(): void {
    if (costs.size > 0 || stopped.aborted) return cancel();

    const waiting = AbortSignal.any([ended.signal, stopped]);
    void hasRequesterLeft(agent, account, unwanted, waiting).then((hasLeft) => hasLeft && cancel());
    sleep(thinkingLimits.totalMs, waiting).then(cancel, cancel);
  }

  const stopRelay = account && relayReports(agent, account, onCost);
  const relay = account && { ...account, requester: agent.did, heir: undefined };
  const terms = toScopeTerms({ ...given, account: relay });

  // Node.js warns about many listeners on one signal.
  const watched = AbortSignal.any([unwanted]);
  if (unwanted.aborted) onUnwanted();
  watched.addEventListener('abort', onUnwanted);
  try {
    return await runHandler(
      enter,
      { ...asked, signal: cancelled.signal, wantedUntil, terms, onCost },
      handler,
    );
  } finally {
    watched.removeEventListener('abort', onUnwanted);
    ended.abort(handlerEnded);
    stopRelay?.();
  }
}

/** Runs the handler of a broadcast or a ballot. Resolves with `undefined` if it fails when it is no longer wanted. */
export async function runForRequester<Value>(
  self: Self,
  selfIn: SelfIn,
  { account, payer, isOld, ...request }: HandlerRequest,
  handler: Handler<Value>,
): Promise<Value | undefined> {
  if (isOld && account && !(await isStillWanted(self.agent, account))) return undefined;

  return whileWanted(self.agent, { account, signal: self.signal, deadlineAt: request.deadlineAt }, (signal) =>
    runReply(self, selfIn, { ...request, signal, terms: { account, payer } }, handler).catch(
      (error: unknown) => {
        if (signal.aborted) return undefined;
        throw error;
      },
    ),
  );
}
