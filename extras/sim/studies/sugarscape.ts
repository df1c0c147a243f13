// Sugarscape (Epstein and Axtell 1996, chapter II) with the rules G1, M and R[60, 100], on two round hills of sugar.
import type { StepAgent, StepContext, StepEnvironmentContext, StepObserverContext } from 'ampmesh/client';

export const settings = { growth: 1 };

type Citizen = StepAgent & { sugar: number; vision: number; metabolism: number; stepsLeft: number };

export function makeEnvironment({
  space,
  field,
  every,
  settings: given,
}: StepEnvironmentContext<typeof settings>) {
  const sugar = field('sugar');
  const capacity = field('capacity');
  const distance = (x: number, y: number, peak: number) =>
    Math.hypot(x / space.width - peak, y / space.height - peak);
  capacity.fill((x, y) =>
    Math.max(0, 4 - Math.floor(10 * Math.min(distance(x, y, 0.3), distance(x, y, 0.7)))),
  );
  sugar.fill((x, y) => capacity.get(x, y));
  every(1, () => sugar.fill((x, y) => Math.min(capacity.get(x, y), sugar.get(x, y) + given.growth)));
}

function start(this: Citizen, { random }: StepContext): void {
  const draw = (min: number, max: number) => min + Math.floor(random() * (max - min + 1));
  Object.assign(this, {
    sugar: draw(5, 25),
    vision: draw(1, 6),
    metabolism: draw(1, 4),
    stepsLeft: draw(60, 100),
  });
}

function step(this: Citizen, context: StepContext): void {
  const { x, y } = context;
  const sugar = context.field('sugar');
  const seen = [{ x, y, far: 0 }];
  for (let far = 1; far <= this.vision; far++) {
    seen.push({ x: x + far, y, far }, { x: x - far, y, far }, { x, y: y + far, far }, { x, y: y - far, far });
  }
  const free = seen.filter((cell) => cell.far === 0 || context.agentsAt(cell.x, cell.y).length === 0);
  const most = Math.max(...free.map((cell) => sugar.get(cell.x, cell.y)));
  const best = free.filter((cell) => sugar.get(cell.x, cell.y) === most);
  const goal = context.pick(best.filter(({ far }) => far === best[0]!.far));
  context.moveTo(goal.x, goal.y);
  sugar.set(goal.x, goal.y, 0);
  this.sugar += most - this.metabolism;
  if (this.sugar > 0 && --this.stepsLeft > 0) return;
  context.remove();
  context.spawn({}, context.emptyCell());
}

export default (): Citizen => ({
  sugar: 0,
  vision: 0,
  metabolism: 0,
  stepsLeft: 0,
  start,
  born: start,
  step,
});

export function observe({ agents, measure }: StepObserverContext<Citizen>) {
  const wealth = agents.map(({ sugar }) => sugar).sort((a, b) => a - b);
  const spread = wealth.reduce((sum, amount, rank) => sum + (2 * rank + 1 - wealth.length) * amount, 0);
  measure('gini', spread / wealth.length / wealth.reduce((sum, amount) => sum + amount));
}
