import { expect, test } from 'vitest';
import { isLong } from '../../tiers.ts';
import { copiesOf, inTeamWorld } from './team-world.ts';

const questionCount = isLong ? 500 : 40;

test('five members that each err 30 % of the time are right in at least 80 % of the votes', {
  timeout: 1_800_000,
}, async () => {
  let rightCount = 0;
  let firstRightCount = 0;
  // A world's random numbers are seeded. All errors give the same wrong answer, which is the worst case for a vote.
  for (let start = 0; start < questionCount; start += 20) {
    await inTeamWorld(
      {
        roles: copiesOf(5),
        nodeCount: 1,
        seed: start + 1,
        delayMs: () => 10,
        reply: () => (Math.random() < 0.3 ? 'wrong' : 'right'),
      },
      async ({ ask }) => {
        for (let at = start; at < start + 20; at += 1) {
          const { text, team } = await ask(`Question ${at}?`, { vote: 5, offerWindowMs: 0, quietMs: 0 });
          rightCount += Number(text.startsWith('right'));
          firstRightCount += Number(team.claims.find(({ by }) => by === 'member-0')?.text === 'right');
        }
      },
    );
  }
  console.log(`right in ${questionCount} questions: the vote ${rightCount}, one member ${firstRightCount}`);
  if (isLong) expect(rightCount / questionCount).toBeGreaterThanOrEqual(0.8);
  expect(rightCount).toBeGreaterThan(firstRightCount);
});
