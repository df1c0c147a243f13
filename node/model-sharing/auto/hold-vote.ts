/** `ampmesh:auto-vote`: asks models until their replies decide the vote. */
import { tallyReplies } from '../../../protocol/selection/index.ts';
import {
  askModel,
  type ModelCall,
  type RoutedRequest,
  readWholeReply,
  type WholeReply,
} from './ask-model.ts';
import type { Choice } from './choose-models.ts';

/** A model that is silent or unavailable abstains, unless no other has a reply. */
export async function holdVote(routed: RoutedRequest, { order, voting }: Choice, text: string) {
  const { request, health } = routed;
  const caller = { ...routed.caller, hasSubstitute: true };
  const calls = new Map<number, { call: ModelCall; read: Promise<void> }>();
  const replies: (WholeReply | undefined)[] = order.map(() => undefined);
  const answers = order.map(({ name }): string | null | undefined =>
    health.isUnavailable(name) ? null : undefined,
  );
  const count = () => tallyReplies(voting!, { text }, answers);

  function ask(at: number) {
    const call = askModel({ ...routed, caller }, order[at]!);
    answers[at] = null;
    const read = readWholeReply(request, call).then((reply) => {
      replies[at] = reply;
      if (reply.isUsable) answers[at] = reply.answer;
    });
    calls.set(at, { call, read });
    return Promise.race([read, call.late]);
  }

  for (let { next } = count(); next.length > 0; { next } = count()) await Promise.all(next.map(ask));

  while (!replies.some((reply) => reply?.isServed)) {
    const skipped = answers.findIndex((answer, at) => answer === null && !calls.has(at));
    const silent = [...calls].flatMap(([at, { read }]) => (replies[at] === undefined ? [read] : []));
    if (skipped < 0 && silent.length === 0) break;
    await (skipped < 0 ? Promise.race(silent) : ask(skipped));
  }
  for (const { call } of calls.values()) call.end();
  caller.signal.throwIfAborted();

  const tally = count();
  const asked = replies.flatMap((reply) => reply ?? []);
  const served = asked.filter(({ isServed }) => isServed);
  const winner = replies[tally.answers[0]?.voters[0] ?? -1] ?? served[0] ?? asked[0]!;
  const isIncomparable = tally.isIncomparable || tally.needsReading || tally.answers.length === 0;
  const comparable = tally.isTied ? 'tied' : 'decided';
  return {
    model: winner.model,
    reply: winner.reply,
    confidence: tally.confidence,
    vote: isIncomparable ? 'incomparable' : comparable,
    others: served
      .filter((reply) => reply !== winner)
      .map(({ model, answer, cost }) => ({ model, answer, cost })),
  } as const;
}
