/** Checks a run against the promises of docs/reference/calls.md. Each exception here is one of that page. */

import { type Fault, isOneOf } from '../plans/plan.ts';
import type { Step } from '../plans/program.ts';
import { checkFailures } from './check-failures.ts';
import { checkRequests } from './check-requests.ts';
import { type Action, chainOf, drawnAgentOf, type History, pathOf } from './history.ts';

/** The time for a cancellation, a reply or an error to travel through all levels. */
const slackMs = 3_000;
/** The worker of a call with a key learns of a cancellation when it renews its lease. */
const renewalMs = 2_000;
/** A stream whose reader stands still keeps its place for this long. */
const pausedStreamMs = 5_000;

export function checkHistory(history: History): void {
  checkRepeats(history);
  for (const action of history.actions) {
    checkDeadline(history, action);
    checkOrphan(history, action);
    checkBudget(history, action);
    checkBill(history, action);
  }
  checkAgentBudgets(history);
  checkFailures(history);
  checkRequests(history);
}

/** Work with side effects runs at most once, or its requester learns otherwise. */
function checkRepeats(history: History): void {
  const { orders, warnings, disruptions } = history;

  for (const [id, { action, runs }] of orders) {
    if (runs.filter(({ kind }) => kind === 'act' || kind === 'flow').length < 2) continue;

    const isWarned = warnings.some((text) => text.includes(`"${action.id}"`));
    // The step that a durable run has in flight repeats after a crash.
    const isResumed = disruptions.length > 0 && chainOf(action).some(({ frame }) => frame.kind === 'keep');
    const isReported =
      action.step.op === 'team' && (isWarned || action.error !== undefined || !action.endedAt);
    if (!isReported && !isResumed) history.breach(`runs twice: ${action.step.op}`, `${pathOf(action)} ${id}`);
  }
}

function checkDeadline(history: History, action: Action): void {
  const { step, startedAt, endedAt, limitMs = Infinity, frame } = action;
  if (action.wasStopped ?? frame.self.signal.aborted) return;

  // A step of a durable run ends only when the keepers have it. Offers get their whole time once the node is back.
  const waitsForNode = frame.kind === 'keep' || step.op === 'cast';
  const frozenMs = sumLengths(
    history.disruptions.filter((fault) => waitsForNode || isOneOf(['freeze', 'clock'], fault)),
  );
  const lateMs = (endedAt ?? performance.now()) - startedAt - limitMs;
  // A suspended attempt never continues.
  if (endedAt === undefined && (frame.kind === 'keep' || action.parent?.mayLoseRequest)) return;
  const isExtended = step.op !== 'cancel' && waitsLong(step);
  if (endedAt === undefined) {
    history.breach(`never ends: ${step.op}`, pathOf(action));
  } else if (lateMs > slackMs + frozenMs && !isExtended && !hasAwaitedPlace(history, action)) {
    history.breach(`late: ${step.op}`, `${pathOf(action)} by ${lateMs} ms`);
  }
}

const sumLengths = (faults: readonly Fault[]) =>
  faults.reduce((sum, { forMs, amountMs = 0 }) => sum + forMs + Math.abs(amountMs), 0);

/** A default deadline waits for a question, and for a suspended run. */
const waitsLong = ({ op, of = [] }: Step): boolean => op === 'ask' || op === 'wait' || of.some(waitsLong);

/**
 * After a wait, a handler continues when another one of its agent has left a place. A stream leaves it at its end, and a
 * broadcast lends it only to its own listeners.
 */
function hasAwaitedPlace({ actions }: History, { frame, endedAt }: Action): boolean {
  const isThen = (atMs = Infinity) => Math.abs(atMs - endedAt!) < 100;
  const rivals = actions.filter(
    (action) => action.frame.self.signal === frame.self.signal && action.frame !== frame && action.frame.work,
  );
  return rivals.some(
    (rival) =>
      ((rival.idleAt !== undefined || rival.step.op === 'cast') && isThen(rival.endedAt)) ||
      (rival.frame.kind === 'flow' &&
        [rival.frame.cause?.endedAt, rival.endedAt! + pausedStreamMs].some(isThen)),
  );
}

/** Work ends with the request that has caused it. */
function checkOrphan(history: History, action: Action): void {
  const { idleAt = 0, step } = action;
  const { disruptions } = history;
  // A handler that has waited for its place learns of the cancellation as it begins this step.
  if (action.error !== undefined && idleAt === action.startedAt) return;

  const chain = chainOf(action);
  const keyedCount = chain.filter(({ frame }) => frame.kind === 'keep').length;
  const allowedMs = slackMs + keyedCount * renewalMs + sumLengths(disruptions);
  const at = chain.findIndex((action) => action.step.of && action.endedAt! + allowedMs < idleAt);
  if (at < 0) return;

  const isBesideFailure = chain.some((action) => action.step.op === 'par' && action.error !== undefined);
  const isUnwantedReply = chain.some(isReply);
  const hasLostRequester =
    disruptions.length > 0 && chain.some((action) => action.wasStopped || action.frame.kind === 'keep');
  if (isBesideFailure || hasLostRequester || (isUnwantedReply && step.op !== 'llm')) return;

  // An unwanted reply is cancelled when it first waits for an LLM, and a call with a key learns of that at its renewal.
  if (isUnwantedReply && keyedCount > 0 && idleAt - action.startedAt <= keyedCount * renewalMs) return;

  const left = chain[at]!;
  history.breach(`orphan: ${left.step.op}`, `${pathOf(action)} for ${idleAt - left.endedAt!} ms`);
}

/** The LLM calls below the action, in all attempts of a durable run. */
function listSpenders({ actions }: History, { id }: Action): Action[] {
  return actions.filter(
    (action) => action.calls > 0 && chainOf(action.parent).some((outer) => outer.id === id),
  );
}

/**
 * The interpreter's bids, ballots and offers catch a failure, and decline. Such a handler has returned, so the requests
 * that its other branches make afterwards are the agent's own work, which no budget or bill above it counts.
 */
function isBackgroundWork(spender: Action, { id }: Action): boolean {
  const chain = chainOf(spender);
  const below = chain.slice(
    0,
    chain.findIndex((action) => action.id === id),
  );

  return below.some((action) => {
    const body = chain.findLast(({ frame }) => frame === action.frame)!;
    if (!isReply(body) || body.error === undefined || spender.idleAt! <= body.endedAt!) return false;

    const callsAgain = action === spender && spender.calls > 1;
    return callsAgain || action.startedAt >= body.endedAt!;
  });
}

const isReply = ({ frame }: Action) => ['bid', 'ballot', 'offer'].includes(frame.kind);

const sumOf = (actions: readonly Action[], kind: 'calls' | 'tokens') =>
  actions.reduce((sum, action) => sum + action[kind], 0);

function checkBudget(history: History, action: Action): void {
  const { budget } = action.step;
  if (budget === undefined) return;

  // A budget moves only between the replicas of one agent.
  const hasMoved = history.actions.some(({ id, frame }) => id === action.id && frame.id !== action.frame.id);

  // A call with a key waits only briefly for an account. Once that has closed or is lost, only its agent's budget limits it.
  function mayOutlive(spender: Action): boolean {
    const chain = chainOf(spender);
    const below = chain.slice(
      0,
      chain.findIndex(({ id }) => id === action.id),
    );
    const isOrphan = history.disruptions.length > 0 || hasMoved || action.endedAt! < spender.idleAt!;
    return isOrphan && below.some(({ step }) => step.op === 'keyed');
  }
  // A replacement of a lost winner starts afresh, and so has a budget of its own.
  const isOwn = (actor: Action) =>
    chainOf(actor).some(({ id, frame }) => id === action.id && frame.id === action.frame.id);

  const calls = sumOf(
    listSpenders(history, action).filter(
      (spender) => isOwn(spender) && !mayOutlive(spender) && !isBackgroundWork(spender, action),
    ),
    'calls',
  );
  if (calls > budget) {
    history.breach(`over budget: ${action.step.op}`, `${pathOf(action)}: ${calls} of ${budget}`);
  }
}

/** A bill equals the provider's, unless it names an agent. */
function checkBill(history: History, action: Action): void {
  const { usage } = action;
  if (usage === undefined || usage.unknown.length > 0 || action.wasStopped) return;

  // A later attempt of a durable run gets the recorded bill of the attempt that has ended the step.
  const recorded = history.actions.find(
    (candidate) => candidate.id === action.id && candidate.usage && !candidate.wasStopped,
  );
  const billed = action.endedAt === action.startedAt ? recorded! : action;
  const spenders = listSpenders(history, action).filter((spender) =>
    chainOf(spender).some(({ id, frame }) => id === action.id && frame.id === billed.frame.id),
  );
  const isUnseen = (spender: Action) =>
    chainOf(spender).some(({ frame }) => frame.hasUnseenBranch) && spender.idleAt! > action.endedAt!;
  if (spenders.some((spender) => isUnseen(spender) || isBackgroundWork(spender, action))) return;

  const calls = sumOf(spenders, 'calls');
  const tokens = sumOf(spenders, 'tokens');
  if (usage.calls !== calls || usage.tokens !== tokens) {
    history.breach(
      `bill: ${action.step.op}`,
      `${pathOf(action)}: ${JSON.stringify(usage)}, but ${calls} calls`,
    );
  }
}

function checkAgentBudgets(history: History): void {
  for (const own of Map.groupBy(history.actions, ({ frame }) => frame.self.signal).values()) {
    const { frame } = own[0]!;
    const budget = drawnAgentOf(history, frame)?.budget ?? Infinity;
    if (sumOf(own, 'calls') > budget) history.breach('over the budget of an agent', frame.self.name);
  }
}
