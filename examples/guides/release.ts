// Three reviewers tolerate different error rates, and vote on a release.
import { defineAgent } from 'ampmesh';

const errorRate = 0.04;

const reviewer = (name: string, rateMax: number) =>
  defineAgent({ name, onBallot: () => (errorRate > rateMax ? 'revert' : 'keep') });

export const reviewers = [reviewer('ada', 0.01), reviewer('bo', 0.03), reviewer('cy', 0.05)];

export const chair = defineAgent({
  name: 'chair',
  async onStart(self) {
    const voters = ['ada', 'bo', 'cy'];

    for (const rule of ['majority', 'unanimity'] as const) {
      const vote = await self.decide({
        question: 'Keep release 2.0?',
        options: ['keep', 'revert'],
        voters,
        rule,
      });
      const ballots = voters.map((name) => `${name} says ${vote.ballots[name]?.[0]}`);
      self.log(`By ${rule}, the outcome is ${vote.outcome} (${ballots.join(', ')})`);
    }
  },
});
