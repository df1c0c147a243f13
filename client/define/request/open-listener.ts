/** The caller's side of a request: the options `user`, `onEvent` and `onQuestion`, which calls and coalitions share. */
import type { Did } from '../../../protocol/brand.ts';
import { type Origin, toListenerId, userForm } from '../../../protocol/calls/index.ts';
import { type Agent, makeId, reasonOf } from '../../connection/index.ts';
import {
  type Listener,
  listen,
  pulseMs,
  QuestionHandler,
  type RunEvent,
  RunWatcher,
  sendUp,
  signUser,
  type UserQuestion,
} from '../../request/index.ts';
import { deadlineIn } from '../../scope/index.ts';
import { aFunction, fail } from '../agent/options.ts';
import { runInScope, type Scope } from '../handlers/handler-scope.ts';
import type { RequestOptions } from './types.ts';

export const requestShape = {
  user: userForm.optional(),
  onEvent: aFunction.optional(),
  onQuestion: aFunction.optional(),
};

export interface ListenerInit {
  readonly agent: Agent;
  readonly hint: (line: string) => void;
  /** That of the calling handler. */
  readonly scope: Scope | undefined;
  readonly origin: Origin | undefined;
  /** The same for each attempt at a stored call. */
  readonly lastingId?: string | undefined;
  readonly readsStored?: boolean | undefined;
  /** Called every few seconds while a question of the nested work is open. */
  onAsking(): void;
}

export const takesQuestions = (options: RequestOptions | undefined, origin: Origin | undefined) =>
  options?.onQuestion !== undefined || origin?.listener?.takesQuestions === true;

/** Adds the option `user` to what the handler has inherited. Nested work keeps its user. */
export async function addUser(agent: Agent, origin: Origin | undefined, user: string | undefined) {
  if (user === undefined || origin?.pass?.user === user) return origin;
  if (origin?.pass !== undefined) fail('This handler works for another `user`.', 'frameworks');
  return { ...origin, pass: await signUser(agent, user) };
}

/** Puts this caller in the place of the listener above it. That one gets all events, and the questions that this one does not take. */
export async function openListener({ onEvent, onQuestion }: RequestOptions, init: ListenerInit) {
  const { agent, scope, origin, lastingId, readsStored = false } = init;
  const outer = origin?.listener;
  const runs = onEvent && new RunWatcher((event) => notify(init, onEvent, event), outer?.run);
  const questions =
    onQuestion && new QuestionHandler((question) => answerInScope(scope, question, onQuestion));

  const takeNote: Listener = async (note, signal) => {
    if (note.report) runs?.take(note.report);
    if (note.question && questions) return questions.take(note.question, note, signal);

    const goesUp = note.question ? outer?.takesQuestions : outer?.takesEvents;
    const reply = goesUp ? await sendUp(agent, outer!, note, signal) : undefined;
    // The asker takes a lasting listener's `closed` for a pause between two attempts, and would ask for ever.
    if (note.question && lastingId && reply?.state === 'closed') {
      return { state: 'failed', reason: 'The caller that took questions no longer waits.' };
    }
    // This listener still wants the events if the one above it has left.
    return reply === undefined || (note.report && runs) ? { state: 'open' } : reply;
  };

  const ownEntries = lastingId === undefined ? [] : await agent.listAgents([agent.did]);
  const [own] = ownEntries;
  const listener = {
    id: toListenerId(lastingId ?? makeId()),
    did: (own?.identity ?? agent.did) as Did,
    takesEvents: runs !== undefined || outer?.takesEvents === true,
    takesQuestions: questions !== undefined || outer?.takesQuestions === true,
    isLasting: lastingId !== undefined,
    readsStored,
    run: outer?.run,
  };
  const stop = listen(agent, listener.id, (note, signal) => {
    if (!note.question) return takeNote(note, signal);

    init.onAsking();
    const timer = setInterval(init.onAsking, pulseMs);
    return takeNote(note, signal).finally(() => clearInterval(timer));
  });

  return {
    origin: { ...origin, listener },
    close(): void {
      stop();
      questions?.close();
      runs?.close();
    },
  };
}

function notify({ scope, hint }: ListenerInit, onEvent: (event: RunEvent) => unknown, event: RunEvent): void {
  const notifying = runInScope(scope && withoutJournal(scope), async () => onEvent(event));
  notifying.catch((error: unknown) => hint(`\`onEvent\` has thrown: ${reasonOf(error)}`));
}

/** `onQuestion` may call `self.askUser`, which then asks the next listener. */
function answerInScope(
  scope: Scope | undefined,
  question: UserQuestion,
  onQuestion: (userQuestion: UserQuestion) => unknown,
) {
  const own = scope && {
    ...withoutJournal(scope),
    signal: AbortSignal.any([scope.signal, question.signal]),
    request: scope.request && { ...scope.request, asker: { id: question.id, counts: new Map() } },
  };
  return runInScope(own, () => onQuestion(question));
}

/** Events and questions arrive in no fixed order, so what their handlers do is no step of a durable run. */
function withoutJournal(scope: Scope): Scope {
  return { ...scope, journal: undefined, step: undefined, within: undefined, deadlineAt: deadlineIn(scope) };
}
