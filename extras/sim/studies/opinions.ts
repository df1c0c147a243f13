// Each agent holds opinion 0 or 1. Now and then it asks others for theirs, and takes over what most of them hold.
import type { BehaviourContext, Heard } from '../../../protocol/programs/behaviour.ts';

export const settings = { asks: 1, stubborn: false };

export default function makeAgent(_index: number, _count: number, { asks, stubborn }: typeof settings) {
  let opinion = stubborn ? 1 : 0;
  let heard: number[] = [];
  // Every 4 s on average, at random moments.
  const thinkLater = (context: BehaviourContext, waitMs = 0) =>
    context.after(waitMs - 4000 * Math.log(1 - context.random()), 'think');
  return {
    start(context: BehaviourContext) {
      context.measure('opinion', opinion);
      thinkLater(context, 2000);
    },
    on({ type, from, id, content }: Heard, context: BehaviourContext) {
      if (type === 'question') context.send({ type: 'answer', to: from, parent: id, content: { opinion } });
      if (type === 'answer') heard.push((content as { opinion: number }).opinion);
      if (type === 'answer' && heard.length === asks && !stubborn) {
        opinion = heard.filter((heardOpinion) => heardOpinion === 1).length > asks / 2 ? 1 : 0;
        context.measure('opinion', opinion);
      }
      if (type !== 'alarm') return;
      heard = [];
      const others = [...context.neighbours()];
      for (let i = 0; i < asks; i++) {
        const [other] = others.splice(Math.floor(context.random() * others.length), 1);
        context.send({ type: 'question', to: other, content: 'What do you think?' });
      }
      thinkLater(context);
    },
  };
}
