/** Queues in simulation. The long tier runs 1,000 seeds, and plants each bug. */
import { expect, test } from 'vitest';
import { plantBug } from '../../sim/peers/plant-bug.ts';
import { isLong, readFirstSeed } from '../../tiers.ts';
import { runQueueSeed } from './queue-seed.ts';

const seedCount = isLong ? 1_000 : 12;

test(
  `each task has one accepted result in ${seedCount} seeds of crashes, partitions and malicious peers`,
  () => {
    const runs = Array.from({ length: seedCount }, (_, at) => ({ seed: at + 1, ...runQueueSeed(at + 1) }));
    expect(runs.filter(({ broken }) => broken.length > 0)).toEqual([]);
    for (const name of ['crashes', 'lateResults', 'resumed', 'lies'] as const) {
      const sum = runs.reduce((all, { counts }) => all + counts[name], 0);
      if (isLong) console.log(`${name}: ${sum}`);
      expect(sum).toBeGreaterThan(0);
    }
  },
  seedCount * 20_000,
);

const clockSeeds = Array.from(
  { length: Number(process.env.AMPMESH_TEST_SEEDS ?? (isLong ? 100 : 3)) },
  (_, at) => readFirstSeed(1) + at,
);

test.each(clockSeeds)('so it has while the clock of a keeper jumps: seed %i', (seed) => {
  expect(runQueueSeed(seed, { hasWrongClock: true }).broken).toEqual([]);
});

test("a ready task is not forgotten when the leader's time goes back", () => {
  expect(runQueueSeed(52_026, { hasWrongClock: true }).broken).toEqual([]);
});

const book = 'protocol/queue/queue-state.ts';
const bugs = [
  [
    'a lost acknowledgement',
    'protocol/queue/queue-service.ts',
    'this.#parts.rows.whenCommitted(send);',
    'send();',
    'acknowledged and lost',
  ],
  [
    'a lease kept too long',
    book,
    'atMs >= task.lease!.untilAt',
    'atMs >= task.lease!.untilAt + 2_000',
    'a lease was kept too long',
  ],
  ['a checkpoint out of order', book, 'step < task.lease.step', 'false', 'went on from an older checkpoint'],
  [
    'no fencing',
    book,
    'attempt !== undefined && attempt.end === end',
    'attempt !== undefined',
    'accepted twice',
  ],
  ["anybody's result", book, 'task.lease?.worker === worker', 'task.lease', 'a lie was believed'],
  [
    'a node that speaks for anybody',
    'node/runtime/replication/call-reader.ts',
    'caller.attachment.node !== node',
    'false',
    'a lie was believed',
  ],
  [
    'a minority that counts',
    'protocol/raft/leadership.ts',
    'Math.floor(stored.length / 2)',
    'Math.min(1, stored.length - 1)',
    'acknowledged and lost',
  ],
] as const;

test.runIf(isLong).each(bugs)('planted, %s is found', async (name, file, find, replace, sign) => {
  const createPeer = await plantBug({ file, find, replace });
  const seed = Array.from({ length: 100 }, (_, at) => at + 1).find((candidate) =>
    runQueueSeed(candidate, { createPeer }).broken.includes(sign),
  );
  console.log(`${name}: seed ${seed}`);
  expect(seed).toBeDefined();
});
