/** No job's work has another job's user or listener. Its own arrive wherever docs/reference/user-requests.md says so. */
import { type Action, chainOf, type History, jobOf, pathOf } from './history.ts';

export function checkRequests(history: History): void {
  for (const { job, text } of history.heard) {
    if (!text.startsWith(`${job} `)) history.breach('another job hears', `${job}: ${text}`);
  }

  for (const action of history.actions) {
    if (action.seen !== undefined) checkSeen(history, action);
    if (action.shown !== undefined) checkShown(history, action);
  }
}

const isBelowReply = (action: Action) =>
  chainOf(action).some(({ frame }) => ['bid', 'ballot', 'offer'].includes(frame.kind));

/** A branch that outlives its handler acts for nobody. */
const mayLose = (action: Action) =>
  chainOf(action).some(({ step, error, mayLoseRequest }) => mayLoseRequest || (step.op === 'par' && error));

/** A durable run replays what an earlier attempt has seen, perhaps at an agent with other options. */
const findFirstAttempt = ({ actions }: History, action: Action) =>
  action.endedAt === action.startedAt
    ? actions.find(({ id, seen }) => id === action.id && seen === action.seen)!
    : action;

function checkSeen(history: History, action: Action): void {
  const { seen, step } = action;
  const detail = `${pathOf(action)}: ${seen}`;

  if (seen !== 'none' && seen !== jobOf(action)) {
    history.breach(`another job's ${step.op}`, detail);
  } else if (seen !== 'none' && isBelowReply(action)) {
    history.breach(`a reply has a ${step.op}`, detail);
  } else if (seen === 'none' && !isBelowReply(action) && !mayLose(findFirstAttempt(history, action))) {
    history.breach(`loses ${step.op}`, detail);
  }
}

/** Events are provisional, so they must arrive only in a request that has gone well. */
function checkShown(history: History, action: Action): void {
  const hasArrived = history.heard.some(({ text }) => text === action.shown);
  const isCut = chainOf(action).some(
    ({ step, error }) => error || ['cancel', 'fail'].includes(step.op) || step.budget,
  );
  const mustArrive = !isCut && !isBelowReply(action) && !mayLose(action) && history.plan.faults.length === 0;

  if (hasArrived && isBelowReply(action)) history.breach('a reply has a listener', pathOf(action));
  if (!hasArrived && mustArrive) history.breach('loses show', pathOf(action));
}
