/** Sends a call with its user and its listener. A default timeout waits while a question below it is open. */
import { type Origin, toRunId } from '../../../protocol/calls/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { type CallRequest, startSpan } from '../../calls/index.ts';
import { type Agent, holdDeadline, makeId, unlessAborted } from '../../connection/index.ts';
import { signalIn } from '../../scope/index.ts';
import type { Route } from '../calling/call-route.ts';
import type { Scope } from '../handlers/handler-scope.ts';
import type { CallOptions, CallOutput } from '../keyed/call-by-key.ts';
import { deriveId } from '../keyed/texts.ts';
import type { Waiting } from '../types.ts';
import { addUser, openListener, takesQuestions } from './open-listener.ts';
import { followStoredQuestions } from './stored-questions.ts';

export interface RequestRouteInit {
  readonly agent: Agent;
  readonly hint: (line: string) => void;
  readonly scope: Scope | undefined;
  readonly inherited: Origin | undefined;
  /** The name of the called skill's state. */
  readonly state: string | undefined;
  /** The usual timeout. The worker gets an hour instead, and this one begins again with each question. */
  readonly quietMs: number;
}

export function routeForRequest(route: Route, init: RequestRouteInit): Route {
  const { agent, hint, scope, state } = init;

  function send(origin: Origin | undefined, request: CallRequest, options: CallOptions): Promise<CallOutput> {
    const call = toRunId(options.within?.step.id ?? makeId());
    const own = origin && { ...origin, listener: origin.listener && { ...origin.listener, call } };
    const { traceparent = startSpan(undefined, request.traceId).trace } = request;
    const terms = { ...request.terms, origin: own };
    return route({ ...request, traceparent, terms }, { ...options, origin });
  }

  async function sendListening(origin: Origin | undefined, request: CallRequest, options: CallOptions) {
    const { key, idempotencyKey, within, onQuestion, sharedKey } = options;
    const ownId =
      idempotencyKey && deriveId(request.skill, origin?.pass?.user ?? '', key ?? '', idempotencyKey);
    const lastingId = key === undefined ? undefined : ownId || within?.step.id;
    const stored = options.readsStored &&
      state &&
      onQuestion && { agent, hint, state, sharedKey, onQuestion };
    const readsStored = Boolean(stored);

    const ended = new AbortController();
    const hasClock = takesQuestions(options, origin) && options.timeoutMs === undefined && !options.delayMs;
    const clock = hasClock ? startClock(request.skill, init.quietMs, ended) : undefined;
    const onAsking = () => clock?.restart();
    const openedListener = await openListener(options, {
      agent,
      hint,
      scope,
      origin,
      lastingId,
      readsStored,
      onAsking,
    });

    function onAccepted(id: string): void {
      options.onAccepted?.(id);
      if (stored) {
        followStoredQuestions(stored, id, openedListener.origin.listener.id, ended.signal).catch((error) =>
          ended.abort(error),
        );
      }
    }

    /** Once a call has been suspended, only the keepers know its deadline. */
    function onWaiting(waiting: Waiting): unknown {
      clock?.stop();
      return options.onWaiting?.(waiting);
    }

    try {
      const signal = signalIn(undefined, ended.signal, request.signal);
      const followed = key !== undefined && { onAccepted, onWaiting };
      return await send(openedListener.origin, { ...request, signal }, { ...options, ...followed });
    } finally {
      clock?.stop();
      ended.abort(callEnded);
      openedListener.close();
    }
  }

  /** The node signs the user's name, and may be away. */
  function nameUser({ skill, timeoutMs, signal }: CallRequest, user: string | undefined) {
    const naming = addUser(agent, init.inherited, user);
    if (user === undefined) return naming;

    const deadline = { what: skill, endsAt: Date.now() + timeoutMs, outcome: 'not-started' } as const;
    return holdDeadline(agent, deadline, signal ? unlessAborted(naming, signal) : naming);
  }

  return async (request, options) => {
    const named = await nameUser(request, options.user);
    // Nobody waits for a submitted call.
    const origin = options.isSubmitted ? named && { ...named, listener: undefined } : named;

    // Questions pass through each caller that a crash would end, so that they end with it.
    const survivesCrash = options.key !== undefined && options.within?.journal.writer.isDurable === true;
    const isRelaying = origin?.listener?.takesQuestions === true && !survivesCrash;
    const isListening = isRelaying || (options.onEvent ?? options.onQuestion) !== undefined;
    return (isListening ? sendListening : send)(origin, request, options);
  };
}

/** An abort without a reason would build an exception for each call. */
const callEnded = new Error('The call has ended.');

function startClock(skill: string, quietMs: number, late: AbortController) {
  const what = `${skill} neither finished nor asked a question within ${quietMs} ms.`;
  const facts = { outcome: 'unknown', kind: 'deadline' };
  const expire = () => late.abort(new AmpError('AMP-1505', what, facts, undefined, 'Raise `timeoutMs`.'));
  let timer: ReturnType<typeof setTimeout> | undefined = setTimeout(expire, quietMs);

  return {
    restart(): void {
      clearTimeout(timer);
      timer &&= setTimeout(expire, quietMs);
    },
    stop(): void {
      clearTimeout(timer);
      timer = undefined;
    },
  };
}
