/** The names of an output's fields mean nothing to the library, on any path that a result can take. */
import { testMesh } from 'ampmesh/testing';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { type AmpError, defineAgent, defineSkill } from '../../client.ts';

const echo = defineSkill({ name: 'echo', description: 'Returns its JSON text as a value', output: z.any() });

test('an output with a field `next` arrives, and an iterator still needs a stream', async () => {
  const lazy = defineSkill({ name: 'lazy', description: 'Returns an iterator', output: z.any() });
  const skills = [echo.handle((text) => JSON.parse(text)), lazy.handle(() => [1, 2].values())];
  const page = { items: ['T-1'], next: null };

  await testMesh({ nodes: 2, seed: 1 }, async ({ start, user }) => {
    await start(defineAgent({ name: 'desk', skills }));
    expect(await user.call(echo, JSON.stringify(page))).toEqual(page);
    await expect(user.call(lazy, 'all')).rejects.toThrow('stream: true');
  });
});

test.each([{ durable: false }, { durable: true }])(
  'an error whose data cannot be sent arrives without it: %o',
  async (options) => {
    const save = defineSkill({ name: 'save', description: 'Saves a ticket' });
    const failing = save.handle((kind) => {
      const data = kind === 'plain' ? { status: 503 } : { retry: () => 1 };
      throw Object.assign(new RangeError('the tracker is down'), { data });
    });

    await testMesh({ nodes: 2, seed: 1 }, async ({ start, user }) => {
      await start(defineAgent({ name: 'desk', skills: [failing] }));
      const factsOf = (kind: string) =>
        user.call(save, kind, options).catch((error: AmpError) => error.facts);
      const expected = { name: 'RangeError', reason: 'the tracker is down' };
      expect(await factsOf('plain')).toMatchObject({ ...expected, data: { status: 503 } });
      expect(await factsOf('function')).toMatchObject({ ...expected, data: undefined });
    });
  },
);
