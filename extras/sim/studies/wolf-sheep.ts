// Wolves, sheep and grass (Wilensky 1997), with the rules of Mesa's example: sheep avoid wolves, and both seek food.
import type { StepAgent, StepEnvironmentContext } from 'ampmesh/client';

export const settings = { sheepGain: 4, wolfGain: 20, sheepBirths: 0.04, wolfBirths: 0.05, regrowth: 30 };

type Position = { x: number; y: number };
interface Animal extends StepAgent<Animal> {
  readonly kind: 'sheep' | 'wolf';
  energy: number;
}

// The field counts the steps since a cell was grazed. Its grass is grown at `regrowth`.
export function makeEnvironment(world: StepEnvironmentContext<typeof settings>) {
  const { regrowth } = world.settings;
  const grass = world.field('grass');
  grass.fill(() => (world.random() < 0.5 ? regrowth : 1 + Math.floor(world.random() * regrowth)));
  world.every(1, () => grass.fill((x, y) => Math.min(regrowth, grass.get(x, y) + 1)));
}

export default function makeAnimal(
  _: number,
  __: number,
  given: typeof settings,
  ___: unknown,
  kind: Animal['kind'],
): Animal {
  const gain = given[`${kind}Gain`];
  const births = given[`${kind}Births`];
  return {
    kind,
    energy: 0,
    start({ random, moveTo, space }) {
      this.energy = 2 * gain * random();
      moveTo(Math.floor(random() * space.width), Math.floor(random() * space.height));
    },
    born({ measure }) {
      measure('energy', this.energy);
    },
    step(context) {
      const grass = context.field('grass');
      const othersAt = ({ x, y }: Position) => context.agentsAt(x, y).filter((agent) => agent.kind !== kind);
      const hasFood = (at: Position) =>
        kind === 'wolf' ? othersAt(at).length > 0 : grass.get(at.x, at.y) === given.regrowth;
      const safe = context.cellsAround().filter((cell) => kind === 'wolf' || othersAt(cell).length === 0);
      const rich = safe.filter(hasFood);
      const goal = safe.length === 0 ? context : context.pick(rich.length > 0 ? rich : safe);
      context.moveTo(goal.x, goal.y);
      this.energy -= 1;
      if (hasFood(goal)) {
        this.energy += gain;
        if (kind === 'wolf') context.remove(context.pick(othersAt(goal)));
        else grass.set(goal.x, goal.y, 0);
      }
      if (this.energy < 0) context.remove();
      else if (context.random() < births) {
        this.energy /= 2;
        context.spawn({ energy: this.energy });
      }
      context.measure('energy', this.energy);
      context.count('sheepSteps', Number(kind === 'sheep'));
    },
  };
}
