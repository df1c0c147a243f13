/** Asks one model after another, until one sends content. */
import { type ForwardedReply, statusOf } from '../forwarded-reply.ts';
import { askModel, type ModelCall, type RoutedRequest } from './ask-model.ts';
import type { RoutedModel } from './list-candidates.ts';

export interface Answered {
  readonly model: RoutedModel;
  readonly reply: ForwardedReply;
}

/** A faulty request would otherwise go to every model. */
const attemptsMax = 4;

/**
 * Returns the first reply with content, or else the failure of the first model. A silent model may only be slow, so its
 * call goes on while the next is asked.
 * @see Dean and Barroso 2013, "The tail at scale" (hedged requests)
 */
export async function askInTurn(routed: RoutedRequest, order: readonly RoutedModel[]): Promise<Answered> {
  const left = order.slice(0, attemptsMax);
  const caller = { ...routed.caller, hasSubstitute: left.length > 1 };
  const running = new Map<ModelCall, Promise<{ call: ModelCall; reply: ForwardedReply }>>();
  let failure: Answered | undefined;

  try {
    while (left.length + running.size > 0) {
      const model = left.shift();
      const next = model && askModel({ ...routed, caller }, model);
      if (next) {
        running.set(
          next,
          next.reply.then((reply) => ({ call: next, reply })),
        );
      }

      const settled = await Promise.race([...running.values(), ...(next ? [next.late] : [])]);
      if (settled === undefined) continue;

      const { call, reply } = settled;
      running.delete(call);
      if (statusOf(reply) < 300) return { model: call.model, reply };

      call.end();
      if (call.model === order[0]) failure = { model: call.model, reply };
    }
    return failure!;
  } finally {
    for (const call of running.keys()) call.end();
  }
}
