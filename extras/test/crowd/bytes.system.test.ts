/** What each mechanism sends to the agents, in virtual time. The steps themselves fail if they leave anybody out. */
import { expect, test } from 'vitest';
import { sleep } from '../../../client/connection/index.ts';
import { withCountedMesh } from '../../../test/node/broadcasts/count-bytes.ts';
import { createCrowd } from './steps.ts';

function countPerAgent(count: number) {
  const { agents, steps } = createCrowd(count);
  return withCountedMesh(agents, async ({ user, countBytes }) => {
    const perAgent = async (step: keyof typeof steps) => (await countBytes(() => steps[step](user))) / count;
    return {
      broadcast: await perAgent('broadcast'),
      coalition: await perAgent('coalition'),
      vote: await perAgent('vote'),
      traces: await perAgent('traces'),
      rest: await countBytes(() => sleep(30_000)),
    };
  });
}

test('an agent among 300 gets no more bytes than one among 30, and none at rest', async () => {
  const few = await countPerAgent(30);
  const many = await countPerAgent(300);
  console.log({ few, many });

  for (const step of ['broadcast', 'coalition', 'vote', 'traces'] as const) {
    expect(many[step], step).toBeLessThan(1.1 * few[step]);
  }
  expect(many.broadcast).toBeLessThan(4_000);
  expect(many.coalition).toBeLessThan(8_000);
  expect(many.vote).toBeLessThan(9_000);
  expect([few.rest, many.rest]).toEqual([0, 0]);
});
