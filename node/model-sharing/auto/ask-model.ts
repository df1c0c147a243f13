/** One call of the router to one model, which is judged when its reply ends. */

import type { Completion } from '../../../protocol/models/apis/index.ts';
import { answerOf, isEventStream } from '../../../protocol/models/apis/index.ts';
import { costOfTokens } from '../../../protocol/models/model-prices.ts';
import type { Caller } from '../callers.ts';
import { type ForwardedReply, readLimitMs, statusOf, toFailure, watchEnd } from '../forwarded-reply.ts';
import type { InferenceRequest } from '../inference-request.ts';
import { readAll } from '../wire.ts';
import type { ModelReply } from './feedback.ts';
import type { RoutedModel } from './list-candidates.ts';
import type { ModelHealth } from './model-health.ts';

/** Calls the shared model with this name. */
export type Forward = (model: string, request: InferenceRequest, caller: Caller) => Promise<ForwardedReply>;

export interface RoutedRequest {
  readonly request: InferenceRequest;
  readonly caller: Caller;
  readonly forward: Forward;
  readonly health: ModelHealth;
  /** The least time that a model has for its first content. */
  readonly silenceMs: number;
}

export interface ModelCall {
  readonly model: RoutedModel;
  /** Resolves at the first content or failure. It rejects only if the call is ended before that. */
  readonly reply: Promise<ForwardedReply>;
  /** Resolves if the model stays silent for too long. The call goes on. */
  readonly late: Promise<undefined>;
  end(): void;
}

export interface WholeReply extends ModelReply {
  readonly reply: ForwardedReply;
  /** The reply is not an error, so it can be rated. */
  readonly isServed: boolean;
  /**
   * The reply is served and is not cut off. A reply of one word counts as whole, because a label is often asked for
   * with a limit of one token.
   */
  readonly isUsable: boolean;
  readonly cost: number;
}

const replyBytesMax = 32 * 2 ** 20;
const bytesPerToken = 4;

export function askModel(
  { request, caller, forward, health, silenceMs }: RoutedRequest,
  model: RoutedModel,
): ModelCall {
  const { name, readers } = model;
  const ended = new AbortController();
  const late = Promise.withResolvers<undefined>();
  let timer: NodeJS.Timeout | undefined;
  let sentAtMs: number | undefined;
  let isLate = false;

  /** Time in a queue is no silence. */
  function onRunning(isRunning: boolean): void {
    clearTimeout(timer);
    sentAtMs = isRunning ? Date.now() : undefined;
    if (!isRunning) return;

    timer = setTimeout(
      () => {
        isLate = true;
        late.resolve(undefined);
      },
      Math.max(silenceMs, health.lateAfterMs(name)),
    );
  }

  function end(): void {
    if (sentAtMs !== undefined) {
      if (caller.signal.aborted) health.noteCancellation(name, Date.now() - sentAtMs);
      else if (isLate) health.noteSilence(name, Date.now() - sentAtMs);
    }
    onRunning(false);
    caller.signal.removeEventListener('abort', end);
    ended.abort(caller.signal.reason);
  }

  function judge(reply: ForwardedReply): ForwardedReply {
    const waitedMs = Date.now() - (sentAtMs ?? Date.now());
    onRunning(false);
    // Many servers that answer well cannot count tokens.
    if (request.kind === 'count') return reply;
    // A model whose servers lack the stored conversation has not been called.
    if (request.storedId !== undefined && reply.machine === undefined) return reply;

    if (statusOf(reply) < 300) {
      return watchEnd(reply, ({ fault, isEnded }) => {
        if (ended.signal.aborted) return;
        if (fault !== undefined) health.noteFailure(name, fault.status, undefined, 'a reply that broke off');
        else if (isEnded) health.noteSuccess(name, waitedMs);
      });
    }

    const cause = reply.fault && `an error or no content in a reply with status ${reply.status}`;
    health.noteFailure(name, statusOf(reply), readLimitMs(reply), cause);

    // Clients raise an error event, but would return a whole reply as a success.
    const error = isEventStream(reply.headers) ? undefined : reply.completion?.fault;
    return error ? toFailure(request.api, `The model ${name} gave no answer: ${error.message}`, 502) : reply;
  }

  caller.signal.throwIfAborted();
  caller.signal.addEventListener('abort', end);
  const reply = forward(name, request, { ...caller, readers, signal: ended.signal, onRunning }).then(judge);
  return { model, reply, late: late.promise, end };
}

/**
 * Reads the whole reply, as a vote and exploration need it. A reply that breaks off or is cancelled becomes an
 * error.
 */
export async function readWholeReply(request: InferenceRequest, call: ModelCall): Promise<WholeReply> {
  const { model } = call;
  const failed = { model, answer: '', isServed: false, isUsable: false, cost: 0 };
  try {
    const begun = await call.reply;
    const reply = { ...begun, body: [await readAll(begun.body, replyBytesMax)] };
    const { completion } = reply;
    if (completion === undefined || completion.fault !== undefined) return { ...failed, reply };

    const answer = answerOf(completion);
    const isServed = reply.fault === undefined;
    const isUsable = isServed && (completion.stop !== 'limit' || /^\S+$/.test(answer.trim()));
    return { model, answer, reply, isServed, isUsable, cost: costOf(model, request, completion) };
  } catch (error) {
    const why = `The answer of ${model.name} broke off: ${(error as Error).message}.`;
    return { ...failed, reply: toFailure(request.api, why, 502) };
  } finally {
    call.end();
  }
}

/** Tokens that the reply does not state are estimated. */
export function costOf({ price }: RoutedModel, { demand }: InferenceRequest, completion: Completion): number {
  const counts = completion.usage ?? {
    input: demand.input,
    output: answerOf(completion).length / bytesPerToken,
  };
  return costOfTokens(price, counts);
}
