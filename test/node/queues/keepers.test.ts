/** Who keeps, and what time does to tasks: full peers in virtual time. */

import { expect, test } from 'vitest';
import { findKeeperProblems } from '../../../node/maintenance/keeper-problems.ts';
import { operatorAccess } from '../../../node/permissions/index.ts';
import type { QueueStats, TaskClaimed, TaskShown } from '../../../protocol/queue/task-record.ts';
import { keeperBuckets } from '../../../protocol/raft/index.ts';
import { createQueueWorld } from './queue-world.ts';

const some = (prefix: string, count: number) => ({
  tasks: Array.from({ length: count }, (_, at) => ({ id: `${prefix}${at}`, value: prefix.repeat(300) })),
});

test.each([
  [1, 1],
  [2, 1],
  [4, 3],
  [7, 5],
])('%i nodes that all ask at once found one group of %i', (nodeCount, keeperCount) => {
  const { world, join } = createQueueWorld({ nodeCount });
  const agents = world.places.map(({ index }) => join(index, 'q'));
  for (const agent of agents) agent.ask('add', { tasks: [{}] });
  expect(agents[0]!.call('keepers')).toHaveLength(keeperCount);
  world.run(500);
  expect(agents[0]!.call('stats')).toMatchObject([{ waiting: nodeCount }]);
});

test('lost keepers are replaced, so that tasks outlive five leaders of seven nodes', () => {
  const { world, join, crash, findLeader } = createQueueWorld({ nodeCount: 7, keptEntriesLengthMax: 1_000 });
  const agent = join(0, 'q');
  for (const prefix of 'abcde') {
    agent.call('add', some(prefix, 200));
    crash(findLeader());
    world.run(75_000);
  }
  expect(agent.call('stats')).toMatchObject([{ waiting: 1_000 }]);
});

test('a silent keeper is named at each node, with how many more may be lost', () => {
  const { world, join, crash, boot, findLeader } = createQueueWorld({ nodeCount: 3 });
  join(0, 'q').call('keepers');
  const tell = () =>
    world.places.flatMap(({ peer }) => (peer === undefined ? [] : findKeeperProblems(peer.keeping)));
  const first = findLeader();
  world.run(1_000);
  crash(first);
  world.run(90_000);
  const what = `Only 2 of 3 keepers answer: jobs and queues stop if one more is lost. Not answering: n${first}.`;
  expect(tell()).toMatchObject([
    { level: 'fault', what },
    { level: 'fault', what },
  ]);
  boot(first);
  world.run(10_000);
  expect(tell()).toEqual([]);
});

test('a keeper that is removed from the mesh leaves the group at once, also when nobody can take its place', () => {
  const { world, join, findLeader } = createQueueWorld({ nodeCount: 3 });
  join(0, 'q').call('add', some('a', 1));
  const { node } = world.places[findLeader()]!;
  const others = world.places.filter((place) => place.node !== node);
  for (const { peer } of others) peer!.tokens.admit([{ node, admitted: false }]);
  world.run(10_000);
  const agent = join(others[0]!.index, 'q');
  expect(agent.call('keepers')).toMatchObject([{ isHeard: true }, { isHeard: true }]);
  expect(agent.call('stats')).toMatchObject([{ waiting: 1 }]);
});

test('a minority waits until its operator recovers it, and the other keepers rejoin when they return', () => {
  const { world, join, crash, boot } = createQueueWorld({ nodeCount: 3 });
  const agent = join(0, 'q');
  agent.call('add', some('a', 1));
  world.run(1_000);
  [1, 2].map(crash);
  expect(() => agent.call('add', some('b', 1))).toThrow('no answer');
  expect(() => agent.call('recover')).toThrow('AMP-1212');
  expect(join(0, 'q', operatorAccess).call('recover')).toHaveLength(1);
  [1, 2].map(boot);
  world.run(20_000);
  crash(0);
  expect(agent.call('stats')).toMatchObject([{ waiting: 2 }]);
});

test('a node that recovers while it is only cut off loses nothing of the majority', () => {
  const faults = [{ kind: 'islands', islands: [[0], [1, 2]], fromMs: 5_000, untilMs: 40_000 }] as const;
  const { world, join } = createQueueWorld({ nodeCount: 3, faults });
  const alone = join(0, 'q', operatorAccess);
  const other = join(1, 'q');
  expect(alone.call('recover')).toHaveLength(3);
  world.run(5_000);
  expect(alone.call('recover')).toHaveLength(1);
  other.call('add', some('a', 400));
  world.run(70_000);
  for (const agent of [alone, other]) expect(agent.call('stats')).toMatchObject([{ waiting: 400 }]);
});

test('parts of a mesh that each founded a group join their tasks when they meet', () => {
  const faults = [{ kind: 'islands', islands: [[0, 1, 2], [3, 4, 5], [6]], untilMs: 20_000 }] as const;
  const { world, join } = createQueueWorld({ nodeCount: 7, faults });
  const agents = [0, 3, 6].map((at) => join(at, 'q'));
  for (const [at, agent] of agents.entries()) agent.call('add', some('abc'[at]!, 400));
  expect(agents[2]!.call('stats')).toMatchObject([{ waiting: 400 }]);
  world.run(60_000);
  for (const agent of agents) expect(agent.call('stats')).toMatchObject([{ waiting: 1_200 }]);
  expect(agents[0]!.call('show', { id: 'c399' })).toMatchObject([{ input: { value: 'c'.repeat(300) } }]);
  expect(agents[2]!.call('keepers')).toHaveLength(5);
});

test('a silent worker times out after 30 s, retries back off, and a task is deleted after its retention time', () => {
  const { world, join } = createQueueWorld({ nodeCount: 1 });
  const agent = join(0, 'q');
  agent.call('add', { tasks: [{ id: 'a', value: 1, tries: 4 }] });
  agent.call('claim');
  world.run(25_000);
  for (const fencing of [2, 3, 4]) {
    agent.call('claim', { waitMs: 10_000 });
    agent.call('checkpoint', { tasks: [{ id: 'a', fencing, step: 1, value: 1 }] });
    agent.call('fail', { tasks: [{ id: 'a', fencing, error: 'no' }] });
  }
  const { attempts, state } = agent.call<TaskShown>('show', { id: 'a' })[0]!;
  const gaps = attempts
    .slice(1)
    .map((attempt, at) => Math.floor((attempt.startedAt - attempts[at]!.startedAt) / 1_000));
  // Pauses of 2 and 4 s, with up to half as much again.
  expect([state, ...gaps]).toEqual(['dead', 30, expect.toBeOneOf([2, 3]), expect.toBeOneOf([4, 5, 6])]);
  agent.call('configure', { keepMs: 60_000 });
  world.run(61_000);
  expect(world.places[0]!.store!.scan(keeperBuckets.rows, '', '', 9).map(({ key }) => key)).toEqual(['q/q/']);
});

test('ten job runners in a row can die without using up any of the job’s three attempts', () => {
  const { world, join } = createQueueWorld({ nodeCount: 1 });
  const agent = join(0, '@jobs', operatorAccess);
  agent.call('add', { tasks: [{ id: 'a' }] });
  for (let count = 0; count < 20 && agent.call('claim').length > 0; count++) world.run(11_000);
  expect(agent.call('show', { id: 'a' })).toMatchObject([{ state: 'dead', fencing: 13 }]);
});

test('delays, limits of a key, timeouts, deadlines and schedules hold under a new leader', () => {
  const { world, join, crash, findLeader } = createQueueWorld({ nodeCount: 3 });
  const agent = join(0, 'q');
  const timed = join(0, 'timed');
  const claim = () => agent.call<TaskClaimed>('claim', { count: 9 }).map(({ id }) => id);
  const keyed = ['a', 'b', 'c'].map((id) => ({ id, key: 'k', limit: 2, tries: 1, timeoutMs: 20_000 }));
  agent.call('add', {
    tasks: [...keyed, { id: 'late', delayMs: 15_000 }, { id: 'never', key: 'k', deadlineMs: 9_000 }],
  });
  timed.call('schedule', { name: 's', cron: '*/10 * * * * *', task: {} });
  const fromMs = world.nowMs;
  expect(claim()).toEqual(['a', 'b']);
  crash(findLeader());
  expect(claim()).toEqual([]);
  world.run(fromMs + 30_000 - world.nowMs);
  expect(claim()).toEqual(['c', 'late']);
  expect(agent.call<TaskShown>('list', { state: 'dead' }).map(({ id }) => id)).toEqual(['never', 'a', 'b']);
  expect(timed.call<QueueStats>('stats')[0]!.waiting).toBe(3);
});
