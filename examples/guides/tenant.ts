// A tenant finds the right helper by describing a problem.
import { defineAgent } from 'ampmesh';

export const helpers = [
  defineAgent({ name: 'plumber', description: 'Repairs leaking pipes and taps' }),
  defineAgent({ name: 'translator', description: 'Translates letters into German' }),
  defineAgent({ name: 'accountant', description: 'Prepares tax returns' }),
];

export const tenant = defineAgent({
  name: 'tenant',
  async onStart(self) {
    for (const problem of ['a pipe leaks in my kitchen', 'help with my taxes']) {
      const [best] = await self.find(problem, { count: 1 });
      self.log(`For "${problem}", ask the ${best?.name}`);
    }
  },
});
