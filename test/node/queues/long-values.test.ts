/** Values that a task carries itself: beside a long state, and at their expiry. */
import { expect, test } from 'vitest';
import { defineAgent, defineSkill } from '../../../index.ts';
import { type StateCleanupParts, startStateCleanup } from '../../../node/maintenance/state-cleanup.ts';
import { keeperBuckets } from '../../../protocol/raft/index.ts';
import { createSimClock } from '../../../sim/shell/index.ts';
import { testMesh } from '../../../testing/index.ts';
import { createQueueWorld } from './queue-world.ts';

test('a long input, state and result of one call all arrive', () =>
  testMesh(async ({ user, startOn }) => {
    const swap = defineSkill({
      name: 'swap',
      description: 'Swaps a text',
      state: { name: 'box', initial: { text: '' } },
    });
    const handler = swap.handle((text, _, { state }) => {
      const earlier = state.text;
      state.text = text;
      return earlier;
    });
    await startOn(1, defineAgent({ name: 'box', skills: [handler] }));

    const texts = [17_000, 61_000, 60_500, 100, 61_200, 30_000, 31_000].map((length) => 'x'.repeat(length));
    const replies: string[] = [];
    for (const text of texts) replies.push(await user.call(swap, text, { key: 'a' }));
    expect(replies).toEqual(['', ...texts.slice(0, -1)]);
  }));

test('an expired value leaves the rows at once, and the log of a quiet mesh within two hours', () => {
  const { world, join } = createQueueWorld({ nodeCount: 1 });
  const worker = join(0, 'notes');
  worker.call('configure', { keepMs: 60_000 });
  worker.call('add', { tasks: [{ id: 'a', value: 'SECRET'.repeat(8_000) }] });
  worker.call('claim');
  worker.call('finish', { tasks: [{ id: 'a', fencing: 1 }] });

  const { peer, store } = world.places[0]!;
  const blobs = { removeOlder: () => 0, removedCount: 0 };
  startStateCleanup({
    clock: createSimClock(world.kernel),
    store,
    peer,
    blobs,
    fileUses: { watchRunFiles: () => undefined },
  } as unknown as StateCleanupParts);
  const findCopies = () =>
    [keeperBuckets.rows, keeperBuckets.entries].filter((bucket) =>
      store!.scan(bucket, '', '', 10_000).some(({ value }) => String(value).includes('SECRET')),
    );

  world.run(5_000);
  expect(findCopies()).toEqual([keeperBuckets.rows, keeperBuckets.entries]);
  world.run(120_000);
  expect(findCopies()).toEqual([keeperBuckets.entries]);
  world.run(2 * 3_600_000);
  expect(findCopies()).toEqual([]);
});
