/** Finds out whether the requester of a bid, an offer or a ballot still waits for it. */
import type { AccountAddress } from '../../protocol/calls/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { factsOf } from '../../protocol/fields-of.ts';
import { thinkingLimits } from '../../protocol/models/thinking.ts';
import { type Agent, sleep, within } from '../connection/index.ts';
import { type Delivery, isClosed, sendReport } from './send-report.ts';

interface WantedInit {
  readonly account: AccountAddress | undefined;
  readonly signal: AbortSignal;
  readonly deadlineAt: number;
}

interface WatchedReply {
  readonly account: string | undefined;
  onClosed(): void;
}

/** Most handlers end sooner, and then cost no message. */
const quickMs = 500;
/** As long as the calls of a disconnected caller go on. */
const requesterAwayMs = 30_000;
/** A closed account answers at once, and an open one only when it closes. */
const closedAnswerMs = 1_000;

/** An abort without a reason would build an exception for each handler. */
const handlerEnded = new Error('the handler has ended');
const watched = new WeakMap<Agent, Set<WatchedReply>>();

/** Runs a handler for a request that is no call. Its signal aborts at the deadline, or when the account closes. */
export async function whileWanted<Value>(
  agent: Agent,
  { account, signal, deadlineAt }: WantedInit,
  run: (signal: AbortSignal) => Promise<Value>,
): Promise<Value> {
  const unwanted = new AbortController();
  const ended = new AbortController();
  const own = AbortSignal.any([signal, unwanted.signal]);
  const watching = AbortSignal.any([own, ended.signal]);
  const end = (why: string, facts = {}) => unwanted.abort(new AmpError('AMP-1505', why, facts));

  const reply = { account: account?.id, onClosed: () => end('The requester no longer waits.') };
  const replies = watched.get(agent) ?? new Set<WatchedReply>();
  watched.set(agent, replies.add(reply));

  // Both reject only when the handler has ended.
  void Promise.allSettled([
    sleep(deadlineAt - Date.now(), watching).then(() => end('The time is over.')),
    account &&
      untilClosed(agent, account, watching).then((cause) =>
        end('The requester no longer waits.', cause === 'lost' ? { isLost: true } : {}),
      ),
  ]);
  try {
    return await run(own);
  } finally {
    replies.delete(reply);
    ended.abort(handlerEnded);
  }
}

/** Call it with the answer to an `ask`. An LLM call of a reply that started now would be missing from the bill. */
export function noteClosed(agent: Agent, account: string, answer: Delivery): void {
  if (!isClosed(answer)) return;
  for (const reply of watched.get(agent) ?? []) if (reply.account === account) reply.onClosed();
}

/** For a request that has waited for this agent's start. */
export async function isStillWanted(agent: Agent, account: AccountAddress): Promise<boolean> {
  return (await within(sendReport(agent, account, { step: 'watch' }), closedAnswerMs)) !== 'closed';
}

/** For a reply that is no longer wanted: whether its requester was cancelled or lost, rather than having enough. */
export async function hasRequesterLeft(
  agent: Agent,
  account: AccountAddress | undefined,
  { reason }: AbortSignal,
  signal: AbortSignal,
): Promise<boolean> {
  if (factsOf(reason).isLost === true) return true;
  if (account === undefined) return false;
  return (await sendReport(agent, account, { step: 'watch', wantsCause: true }, signal)) === 'left';
}

async function untilClosed(
  agent: Agent,
  account: AccountAddress,
  signal: AbortSignal,
): Promise<'closed' | 'lost'> {
  await sleep(quickMs, signal);

  for (let heardAt = Date.now(); Date.now() - heardAt < requesterAwayMs;) {
    const nextAt = Date.now() + thinkingLimits.reportMs;
    const delivery = await sendReport(agent, account, { step: 'watch' }, signal);
    signal.throwIfAborted();
    if (delivery === 'closed') return 'closed';

    if (delivery !== 'unreachable') heardAt = Date.now();
    await sleep(nextAt - Date.now(), signal);
  }
  return 'lost';
}
