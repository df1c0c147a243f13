import { testMesh } from 'ampmesh/testing';
import { expect, test } from 'vitest';
import { defineAgent, defineSkill } from '../../../client.ts';

const scout = defineSkill({ name: 'scout', description: 'Scouts a meadow for flowers' });

test('a broadcast waits for a crowd while its offers keep arriving, unless it has a time of its own', () =>
  testMesh(async ({ user, start }) => {
    const bees = Array.from({ length: 18 }, (_, at) =>
      defineAgent({
        name: `bee-${at}`,
        skills: [scout.handle(() => 'clover')],
        onBroadcast: (_request, self) => self.sleep(300 * at).then(() => ({ offer: 'I can', confidence: 1 })),
      }),
    );
    await start(...bees);

    expect(await user.broadcast(scout.description)).toHaveLength(18);
    expect((await user.broadcast(scout.description, { waitMs: 2_000 })).length).toBeLessThan(10);
  }));
