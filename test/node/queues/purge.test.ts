/** A purge of several pages deletes the results that had arrived when it began, and no later one. */
import { expect, test } from 'vitest';
import type { TaskClaimed } from '../../../protocol/queue/task-record.ts';
import { createQueueWorld } from './queue-world.ts';

const batchSize = 100;
/** A page has 500 tasks. */
const doneCount = 6 * batchSize;

test.each([
  { order: ['finish', 'purge'], gapMs: 0, purgedCount: doneCount + batchSize },
  { order: ['purge', 'finish'], gapMs: 0, purgedCount: doneCount },
  { order: ['purge', 'finish'], gapMs: 1, purgedCount: doneCount },
] as const)('$order with $gapMs ms between them deletes $purgedCount', ({ order, gapMs, purgedCount }) => {
  const { join, world } = createQueueWorld({ nodeCount: 1 });
  const agent = join(0, 'q');

  function claimBatch() {
    agent.call('add', { tasks: Array.from({ length: batchSize }, () => ({})) });
    const claimed = agent.call<TaskClaimed>('claim', { count: batchSize });
    return { tasks: claimed.map(({ id, fencing }) => ({ id, fencing })) };
  }

  for (let count = 0; count < doneCount; count += batchSize) agent.call('finish', claimBatch());
  const late = claimBatch();

  let firstPage = { count: 0, next: '' };
  const actions = {
    finish: () => agent.ask('finish', late),
    purge: () =>
      agent.ask<number>('clear', { state: 'done' }, ([count = 0], _code, next = '') => {
        firstPage = { count, next };
      }),
  };
  actions[order[0]]();
  if (gapMs > 0) world.run(gapMs);
  actions[order[1]]();
  world.run(1_000);

  const [lastCount = 0] = agent.call<number>('clear', { state: 'done', after: firstPage.next });
  expect(firstPage.count + lastCount).toBe(purgedCount);
  expect(agent.call('list', { state: 'done' })).toHaveLength(doneCount + batchSize - purgedCount);
});
