/** Two agents that carry out the actions of `domain.pddl`, and one that orders the deliveries of `problem.pddl`. */
import { readFileSync } from 'node:fs';
import { defineAgent } from 'ampmesh';
import { achieve, defineAction } from './planner.ts';

const read = (name: string) => readFileSync(new URL(name, import.meta.url), 'utf8');

function perform(action: string) {
  return defineAction(action).handle(({ objects }, self) => {
    self.log(action, ...objects);
    return 'done';
  });
}

export const driver = defineAgent({ name: 'driver', skills: [perform('drive')] });
export const loader = defineAgent({ name: 'loader', skills: [perform('load'), perform('unload')] });

export const dispatcher = defineAgent({
  name: 'dispatcher',
  async onStart(self) {
    const { steps } = await self.call(achieve, {
      domain: read('domain.pddl'),
      problem: read('problem.pddl'),
    });
    self.log(`Delivered in ${steps.length} steps.`);
  },
});
