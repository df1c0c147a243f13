/** Backups, forced recovery and membership changes of the Raft group, on full peers in virtual time. */
import { describe, expect, test } from 'vitest';
import { countToleratedKeeperLosses, findKeeperProblems } from '../../../node/maintenance/keeper-problems.ts';
import { operatorAccess } from '../../../node/permissions/index.ts';
import type { KeeperShown, TaskRecord } from '../../../protocol/queue/task-record.ts';
import { keeperBuckets } from '../../../protocol/raft/index.ts';
import { createQueueWorld, type QueueWorldInit } from './queue-world.ts';

function createMesh(init: QueueWorldInit) {
  const mesh = createQueueWorld(init);
  const call = <Item>(at: number, ...request: Parameters<ReturnType<typeof mesh.join>['call']>) =>
    mesh.join(at, 'q', operatorAccess).call<Item>(...request);
  return {
    ...mesh,
    call,
    run: (ms: number) => mesh.world.run(ms),
    add: (at: number, id: string) => call(at, 'add', { tasks: [{ id }] }),
    tasksAt: (at: number) =>
      call<TaskRecord>(at, 'list', { state: 'waiting' })
        .map(({ id }) => id)
        .sort(),
    keepersAt: (at: number) =>
      call<KeeperShown>(at, 'keepers')
        .map(({ name }) => name)
        .sort(),
  };
}

test('after a restart, no node reports working queues until a leader is heard', () => {
  const { add, crash, boot, run, findLeader, world } = createMesh({ nodeCount: 4, neverKeepers: [3] });
  const healthAt = (at: number) => {
    const { keeping } = world.places[at]!.peer!;
    return [countToleratedKeeperLosses(keeping), findKeeperProblems(keeping).map(({ level }) => level)];
  };
  add(0, 'task');
  run(10_000);
  const leader = findLeader();
  [0, 1, 2, 3].map(crash);
  [leader, 3].map(boot);
  run(1_000);
  expect(healthAt(3)).toEqual([null, []]);
  run(10_000);
  for (const at of [leader, 3]) expect(healthAt(at)).toEqual([-1, ['fault']]);
  [0, 1, 2].map(boot);
  run(10_000);
  for (const at of [0, 1, 2, 3]) expect(healthAt(at)).toEqual([1, []]);
});

describe('a node that was restored from a backup', () => {
  test('does not vote until a leader has brought it up to date', () => {
    const { add, backUp, restore, crash, boot, run, tasksAt, findLeader } = createMesh({ nodeCount: 3 });
    add(0, 'old');
    run(1_000);
    const backup = backUp(0);
    crash(1);
    add(0, 'new');
    [0, 2].map(crash);
    restore(0, backup);
    [0, 1].map(boot);
    run(30_000);
    expect(findLeader()).toBe(-1);
    boot(2);
    expect(tasksAt(0)).toEqual(['new', 'old']);
    run(2_000);
    crash(2);
    expect(tasksAt(0)).toEqual(['new', 'old']);
  });

  test('does not resume alone if the group has grown since the backup', () => {
    const mesh = createMesh({ nodeCount: 3, absent: [1, 2] });
    const { add, backUp, restore, crash, boot, run, tasksAt, findLeader, keepersAt } = mesh;
    add(0, 'old');
    run(1_000);
    const backup = backUp(0);
    [1, 2].map(boot);
    run(10_000);
    expect(keepersAt(0)).toHaveLength(3);
    add(0, 'new');
    run(1_000);
    [0, 2].map(crash);
    restore(0, backup);
    boot(0);
    run(30_000);
    expect(findLeader()).toBe(-1);
    boot(2);
    expect(tasksAt(0)).toEqual(['new', 'old']);
  });

  test('resumes if it finds no other keeper, and loses nothing when some appear later', () => {
    const { add, backUp, restore, crash, boot, run, tasksAt } = createMesh({ nodeCount: 3, absent: [1, 2] });
    add(0, 'old');
    run(1_000);
    const backup = backUp(0);
    [1, 2].map(boot);
    run(10_000);
    add(0, 'new');
    [0, 1, 2].map(crash);
    restore(0, backup);
    boot(0);
    add(0, 'alone');
    [1, 2].map(boot);
    run(40_000);
    for (const at of [0, 1, 2]) expect(tasksAt(at)).toEqual(['alone', 'new', 'old']);
  });
});

describe('a forced recovery', () => {
  test('is refused on a node that has no copy', () => {
    const { add, crash, boot, call, tasksAt, run } = createMesh({ nodeCount: 4, trustedCount: 3 });
    add(3, 'a');
    [0, 1, 2].map(crash);
    expect(() => call(3, 'recover')).toThrow('AMP-2011');
    run(20_000);
    [0, 1, 2].map(boot);
    expect(tasksAt(3)).toEqual(['a']);
  });

  test('on an outdated keeper gets the missing tasks when another keeper returns, which archives its log', () => {
    const { add, crash, boot, call, tasksAt, run, world } = createMesh({ nodeCount: 3 });
    add(0, 'old');
    run(1_000);
    crash(0);
    add(1, 'new');
    [1, 2].map(crash);
    boot(0);
    call(0, 'recover');
    expect(tasksAt(0)).toEqual(['old']);
    boot(1);
    run(30_000);
    expect(tasksAt(0)).toEqual(['new', 'old']);
    const archived = world.places[1]!.store!.scan(keeperBuckets.archive, '', '', 100);
    expect(archived.map(({ key }) => key)).toContainEqual(expect.stringMatching(/\/q\/new$/));
  });
});

describe('membership', () => {
  test('nodes that visit briefly do not become keepers', () => {
    const { add, boot, crash, run, keepersAt, tasksAt } = createMesh({ nodeCount: 3, absent: [1, 2] });
    add(0, 'a');
    run(40_000);
    [1, 2].map(boot);
    run(45_000);
    expect(keepersAt(0)).toEqual(['n0']);
    [1, 2].map(crash);
    expect(tasksAt(0)).toEqual(['a']);
    [1, 2].map(boot);
    run(75_000);
    expect(keepersAt(0)).toHaveLength(3);
  });

  test('a node that has opted out never becomes a keeper', () => {
    const { add, run, keepersAt } = createMesh({ nodeCount: 3, neverKeepers: [0, 1] });
    add(0, 'a');
    run(120_000);
    expect(keepersAt(0)).toEqual(['n2']);
  });

  test.each([0, 1, 2].flatMap((stays) => [0, 500, 10_000].map((gapMs) => ({ stays, gapMs }))))(
    'node $stays continues alone after two keepers shut down $gapMs ms apart',
    ({ stays, gapMs }) => {
      const { add, stop, run, keepersAt, tasksAt } = createMesh({ nodeCount: 3 });
      add(0, 'a');
      run(1_000);
      for (const index of [0, 1, 2].filter((other) => other !== stays)) {
        stop(index);
        run(gapMs);
      }
      run(6_000);
      expect([keepersAt(stays), tasksAt(stays)]).toEqual([[`n${stays}`], ['a']]);
    },
  );

  test('a rolling restart keeps all keepers', () => {
    const { add, stop, boot, run, keepersAt } = createMesh({ nodeCount: 3 });
    add(0, 'a');
    run(40_000);
    for (const index of [0, 1, 2]) {
      stop(index);
      run(3_000);
      boot(index);
      run(3_000);
      expect(keepersAt(index)).toHaveLength(3);
    }
  });

  test.each([[[3, 4, 5]], [[0, 4, 5]], [[5]]])(
    'changing the setting `keepers` to %j moves the log there',
    (next) => {
      const { add, settings, crash, boot, run, keepersAt, tasksAt } = createMesh({
        nodeCount: 6,
        trustedCount: 3,
      });
      add(0, 'a');
      run(1_000);
      settings.keepers = next;
      for (const index of [0, 1, 2, 3, 4, 5]) crash(index);
      for (const index of [0, 1, 2, 3, 4, 5]) boot(index);
      add(4, 'b');
      run(30_000);
      expect(keepersAt(4)).toEqual(next.map((index) => `n${index}`));
      for (const index of [0, 1, 2]) if (!next.includes(index)) crash(index);
      expect(tasksAt(5)).toEqual(['a', 'b']);
    },
  );
});
