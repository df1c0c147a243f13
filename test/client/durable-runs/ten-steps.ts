/** A run of ten steps, and the check that a fault has repeated none that had finished. */
import { defineAgent, defineSkill, type Self } from '../../../client.ts';

export const state = { name: 'runs', initial: { names: [] as string[] } };
export const tenSteps = defineSkill({ name: 'ten', description: 'Takes ten steps', state });

export interface Effect {
  readonly run: string;
  readonly step: number;
  readonly id: string;
}

/** The result lists the runs that the key has seen, in order. */
export function defineStepper(name: string, act: (effect: Effect, self: Self) => Promise<unknown>) {
  const handler = tenSteps.handle(async (run, self, work) => {
    for (let step = 0; step < 10; step++) {
      const result = await self.step('effect', ({ id }) => act({ run, step, id }, self).then(() => step));
      if (result !== step) throw new Error(`Step ${step} got the result of step ${result}.`);
    }

    work.state.names.push(run);
    return work.state.names.join();
  });
  return defineAgent({ name, skills: [handler] });
}

/** A step has finished once the next has begun. Until then it may repeat, with the same id. */
export function findRepeats(effects: readonly Effect[]): readonly Effect[] {
  return [...Map.groupBy(effects, ({ run }) => run).values()].flatMap((own) =>
    own.filter(({ step, id }, at) => {
      const before = own[at - 1] ?? { step: -1, id: '' };
      return step !== before.step + (id === before.id ? 0 : 1);
    }),
  );
}
