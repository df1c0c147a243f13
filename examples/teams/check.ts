// Two models look for a factor of a number. The small one is cheap, and tries only the factors up to 9.
import { defineAgent, defineSkill } from 'ampmesh';

const factor = defineSkill({ name: 'factor', description: 'Finds a factor of a number', readOnly: true });

function guess(number: number, limit: number): string {
  for (let one = 2; one <= limit; one++) if (number % one === 0) return String(one);
  return String(limit);
}

const model = (name: string, price: number, limit: number) =>
  defineAgent({
    name,
    skills: [factor.handle((number) => guess(Number(number), limit))],
    onBid: () => ({ confidence: 0.9, price }),
  });

export const models = [model('small', 1, 9), model('large', 20, 1_000)];

export const teacher = defineAgent({
  name: 'teacher',
  async onStart(self) {
    for (const number of [91, 143, 95]) {
      const team = await self.formCoalition({
        goal: 'Factor a number',
        parts: { answer: factor.with(String(number)) },
        check: (result) => number % Number(result) === 0,
        prefer: 'price',
      });
      self.log(`${team.workers.answer} has found ${team.results.answer} in ${number}, for ${team.price}`);
    }
  },
});
