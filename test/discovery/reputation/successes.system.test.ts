/** Why each part of a coalition leaves an outcome, although a minute of calls leaves one: an outcome has no count. */
import { expect, test, vi } from 'vitest';
import { defineAgent, defineSkill } from '../../../client.ts';
import { testMesh } from '../../../testing/index.ts';

const saw = defineSkill({ name: 'saw', description: 'Saws a plank', readOnly: true });

test('one failure among 40 parts of one minute does not cost a bidder its lead', () =>
  testMesh({ nodes: 1 }, async (mesh) => {
    vi.spyOn(console, 'warn').mockReturnValue();
    const handler = saw.handle((plank) => (plank === 'knotty' ? Promise.reject(new Error('stuck')) : plank));
    await mesh.start(
      defineAgent({ name: 'best', onBid: () => 0.9, skills: [handler] }),
      defineAgent({ name: 'next', onBid: () => 0.85, skills: [saw.handle((plank) => plank)] }),
    );

    const winners = [];
    for (const plank of [...Array(40).fill('plain'), 'knotty', 'plain']) {
      winners.push(
        (await mesh.user.formCoalition({ goal: 'Saw', parts: { one: saw.with(plank) } })).workers.one,
      );
    }
    expect(winners.slice(-3)).toEqual(['best', 'next', 'best']);
  }));
