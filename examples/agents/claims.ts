/** Claims, their verification, and a subscription to facts. A fact needs supporters on two other nodes. */
import { defineAgent } from 'ampmesh';

export const guesser = defineAgent({
  name: 'guesser',
  async onStart(self) {
    for (const value of [42, 44]) {
      await self.graph.claim(`${value} is divisible by 7`, {
        subject: `${value}`,
        predicate: 'divisor',
        value: 7,
      });
    }
    await self.sleep(2_000);
    for (const { text } of await self.graph.query({ subject: '42' })) self.log(`I claimed: ${text}`);
  },
  onFact: ({ text }, self) => self.log(`A fact: ${text}`),
});

export const checkers = ['ada', 'bo'].map((name) =>
  defineAgent({
    name,
    async onClaim({ id, subject, predicate, value }, self) {
      if (predicate !== 'divisor') return;
      const stance = Number(subject) % Number(value) === 0 ? 'support' : 'dispute';
      await self.graph.attest(id, stance);
      self.log(`${stance}s ${subject}`);
    },
  }),
);
