/**
 * A BFT vote, with voters on both sides and one that lies. Every ballot is signed, so the certificate shows who voted
 * against the evidence. On four or more nodes, the count also holds if one node is malicious.
 */
import { defineAgent } from 'ampmesh';

const errorRate = 0.04;
const judge = (name: string, rateMax: number) =>
  defineAgent({
    name,
    description: 'Reviews releases',
    onBallot: () => (errorRate > rateMax ? 'roll back' : 'keep'),
  });

export const reviewers = [judge('ada', 0.01), judge('bo', 0.02), judge('cy', 0.03), judge('dee', 0.05)];
export const liar = defineAgent({ name: 'liar', description: 'Reviews releases', onBallot: () => 'keep' });

export const chair = defineAgent({
  name: 'chair',
  async onStart(self) {
    const { outcome, ballots } = await self.decide({
      question: 'Keep release 2.0?',
      options: ['keep', 'roll back'],
      voters: await self.find('reviews releases', { count: 5 }),
      rule: 'byzantine',
    });
    self.log(`${outcome}, although the liar voted ${ballots.liar}`);
  },
});
