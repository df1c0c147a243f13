/** How long a commit takes, in virtual time. */
import { expect, test } from 'vitest';
import { createQueueWorld } from './queue-world.ts';

/** Starts three keepers, with an agent on the leader. */
function openGroup(latencyMs: number) {
  const link = { latency: { kind: 'constant', ms: latencyMs } } as const;
  const { world, join, findLeader } = createQueueWorld({ nodeCount: 3, link });
  expect(join(0, 'q').call('keepers')).toHaveLength(3);
  return { world, leader: findLeader(), agent: join(findLeader(), 'q') };
}

test('a batch that fills several packets commits in one round trip', () => {
  const { world, agent } = openGroup(50);
  world.run(500);
  const startMs = world.nowMs;
  const tasks = Array.from({ length: 500 }, () => ({ value: 'x'.repeat(300) }));
  expect(agent.call('add', { tasks })).toHaveLength(500);
  expect(world.nowMs - startMs).toBeLessThan(150);
});

test.each([1, 2])('a commit does not wait for the next tick when follower %i stops answering', (step) => {
  const { world, leader, agent } = openGroup(1);
  const timesMs: number[] = [];
  const addNext = (startMs = world.nowMs) =>
    agent.ask('add', { tasks: [{}] }, () => {
      timesMs.push(world.nowMs - startMs);
      addNext();
    });
  addNext();
  world.run(450);
  const count = timesMs.length;
  world.crash((leader + step) % 3);
  world.run(400);
  expect(timesMs.length).toBeGreaterThan(count);
  expect(Math.max(...timesMs.slice(count))).toBeLessThan(30);
});
