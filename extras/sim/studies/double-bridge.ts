// The double bridge (Deneubourg, Aron, Goss and Pasteels 1990). Each ant senses the traces on two equal branches, prefers
// the stronger one, crosses it and deposits a trace there. Chance decides which branch the colony ends up using.
import type { BehaviourContext, Heard, ObserverContext } from 'ampmesh/client';

// A branch with the trace strength s is chosen in proportion to (attraction + s) ** exponent.
export const settings = { exponent: 2, attraction: 20, halfLifeMs: 10_000 };

interface Trace {
  readonly location: string;
  readonly amount: number;
}

export default function makeAnt(_index: number, _count: number, given: typeof settings) {
  const { exponent, attraction, halfLifeMs } = given;
  const weigh = (traces: readonly Trace[], branch: string) =>
    (attraction + (traces.find(({ location }) => location === branch)?.amount ?? 0)) ** exponent;
  return {
    start: (context: BehaviourContext) => context.after(1000 + 1000 * context.random(), 'nest'),
    on({ type, word, traces }: Heard, context: BehaviourContext) {
      if (type === 'alarm') {
        // After a crossing, the alarm's word is the branch that the ant took.
        if (word !== 'nest') {
          context.send({ type: 'deposit', location: word, kind: 'trail', amount: 1, halfLifeMs });
        }
        context.send({ type: 'sense', request: 'choose', location: 'bridge/', prefix: true });
      } else if (type === 'sensed') {
        const left = weigh(traces as Trace[], 'bridge/left');
        const isLeft = context.random() * (left + weigh(traces as Trace[], 'bridge/right')) < left;
        context.measure('left', Number(isLeft));
        context.after(500 + 1000 * context.random(), isLeft ? 'bridge/left' : 'bridge/right');
      }
    },
  };
}

export function observe({ totalOf, measure }: ObserverContext) {
  const left = totalOf('left');
  if (left !== null) measure('majority', Math.max(left, 1 - left));
}
