// One agent has a skill, and another calls it.
import { defineAgent, defineSkill } from 'ampmesh';

const shout = defineSkill({ name: 'shout', description: 'Writes a text in capitals', readOnly: true });

export const crier = defineAgent({
  name: 'crier',
  skills: [shout.handle((text) => text.toUpperCase())],
});

export const visitor = defineAgent({
  name: 'visitor',
  async onStart(self) {
    self.log(await self.call(shout, 'hello, mesh'));
  },
});
