// The double bridge of double-bridge.ts as a stepped model. The two cells of the field `trail` are the branches.
import type { StepAgent, StepObserverContext } from 'ampmesh/client';

// A branch with the trace strength s is chosen in proportion to (attraction + s) ** exponent.
export const settings = { exponent: 2, attraction: 20 };

export default function makeAnt(_index: number, _count: number, given: typeof settings): StepAgent {
  const { exponent, attraction } = given;
  let branch = -1;
  return {
    step({ field, random, measure }) {
      const trail = field('trail');
      if (branch >= 0) trail.add(branch, 0, 1);
      const odds = ((attraction + trail.get(1, 0)) / (attraction + trail.get(0, 0))) ** exponent;
      branch = random() * (1 + odds) < 1 ? 0 : 1;
      measure('left', 1 - branch);
    },
  };
}

export function observe({ step, totalOf, measure }: StepObserverContext) {
  if (step === 0) return;
  const left = totalOf('left')!;
  measure('majority', Math.max(left, 1 - left));
}
