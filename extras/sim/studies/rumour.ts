// The rumour of `ampmesh sim new`, forwarded by direct message, with an observer that times its spread.
import type { BehaviourContext, Heard, ObserverContext } from 'ampmesh/client';

export const settings = { tells: 3 };

export default function makeAgent(index: number, _count: number, { tells }: typeof settings) {
  let hasHeard = false;
  return {
    start: (context: BehaviourContext) => index === 0 && context.after(3000, 'begin'),
    on({ type }: Heard, context: BehaviourContext) {
      if (hasHeard || (type !== 'alarm' && type !== 'question')) return;
      hasHeard = true;
      context.count('reached');
      const others = context.neighbours();
      for (let i = 0; i < tells; i++) {
        const to = others[Math.floor(context.random() * others.length)];
        context.send({ type: 'question', to, content: 'Have you heard?' });
      }
    },
  };
}

export function observe({ valuesOf, timeUntil }: ObserverContext) {
  const agents = valuesOf('reached');
  timeUntil('mostMs', agents.filter(Boolean).length >= 0.8 * agents.length);
}
