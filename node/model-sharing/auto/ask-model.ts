/** Asks one model for its whole reply, as a vote and exploration need it. */
import type { InferenceRoute } from '../../../protocol/shared-models.ts';
import type { Caller } from '../callers.ts';
import type { RequestFields } from '../inference-request.ts';
import { type ForwardedReply, toFailure } from '../router.ts';
import { readAll } from '../wire.ts';
import type { ModelReply } from './feedback.ts';
import type { RoutedModel } from './list-candidates.ts';
import { type Completion, readCompletion } from './read-completion.ts';

/** Calls the shared model that `fields` name. */
export type Forward = (
  route: InferenceRoute,
  fields: RequestFields,
  caller: Caller,
) => Promise<ForwardedReply>;

export interface RoutedRequest {
  readonly route: InferenceRoute;
  readonly fields: RequestFields;
  readonly caller: Caller;
}

export interface WholeReply extends ModelReply {
  readonly reply: ForwardedReply;
  /** It is no error, and is not cut off. One word counts as whole, because a label is often asked for with `max_tokens: 1`. */
  readonly isUsable: boolean;
  readonly cost: number;
}

const replyBytesMax = 32 * 2 ** 20;
const bytesPerToken = 4;

/** A reply that breaks off becomes an error reply. It rejects only if the caller has gone. */
export async function askWhole(
  forward: Forward,
  { route, fields, caller }: RoutedRequest,
  model: RoutedModel,
): Promise<WholeReply> {
  const done = new AbortController();
  const signal = AbortSignal.any([caller.signal, done.signal]);
  try {
    const reply = await forward(
      route,
      { ...fields, model: model.name },
      { ...caller, signal, readers: model.readers },
    );
    const body = await readAll(reply.body, replyBytesMax);
    const completion = readCompletion(body.toString());
    const isServed = reply.status < 300;
    return {
      ...{ model, answer: completion.answer, reply: { ...reply, body: [body] } },
      isUsable: isServed && (!completion.isCutOff || /^\S+$/.test(completion.answer.trim())),
      cost: isServed ? costOf(model, completion, JSON.stringify(fields).length) : 0,
    };
  } catch (error) {
    caller.signal.throwIfAborted();
    const reply = toFailure(`The answer of ${model.name} broke off: ${(error as Error).message}.`, 502);
    return { model, answer: '', reply, isUsable: false, cost: 0 };
  } finally {
    done.abort();
  }
}

/** Tokens that the reply does not state are estimated. */
export function costOf({ price }: RoutedModel, { usage, answer }: Completion, requestBytes: number): number {
  const { input = requestBytes / bytesPerToken, output = answer.length / bytesPerToken } = usage;
  return (input * price.in + output * price.out) / 1e6;
}
