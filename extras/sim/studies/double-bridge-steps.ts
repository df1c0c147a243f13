// The double bridge of double-bridge.ts as a stepped model. The two cells of the field `trail` are the branches.
import type { StepAgent, StepContext, StepObserverContext } from 'ampmesh/client';

// A branch with the trace strength s is chosen in proportion to (attraction + s) ** exponent.
export const settings = { exponent: 2, attraction: 20 };

interface Ant extends StepAgent {
  readonly given: typeof settings;
  branch: number;
}

export default (_index: number, _count: number, given: typeof settings): Ant => ({
  given,
  branch: -1,
  step: cross,
});

// All ants share this function, which takes less memory than a closure for each.
function cross(this: Ant, { field, random, measure }: StepContext) {
  const { exponent, attraction } = this.given;
  const trail = field('trail');
  if (this.branch >= 0) trail.add(this.branch, 0, 1);
  const odds = ((attraction + trail.get(1, 0)) / (attraction + trail.get(0, 0))) ** exponent;
  this.branch = random() * (1 + odds) < 1 ? 0 : 1;
  measure('left', 1 - this.branch);
}

export function observe({ step, totalOf, measure }: StepObserverContext) {
  if (step === 0) return;
  const left = totalOf('left')!;
  measure('majority', Math.max(left, 1 - left));
}
