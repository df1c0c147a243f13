/** Dependencies, key reservations, stages and questions of queue tasks, checked against a brute-force oracle. */
import { expect, test } from 'vitest';
import { decodeTask, QueueRows } from '../../../protocol/queue/queue-rows.ts';
import { QueueStateMachine } from '../../../protocol/queue/queue-state.ts';
import type { TaskClaimed, TaskRecord, TaskShown } from '../../../protocol/queue/task-record.ts';
import type { LeaderRows } from '../../../protocol/raft/index.ts';
import { RandomStream } from '../../../sim/clock/random.ts';
import { createQueueWorld } from './queue-world.ts';

const claimer = { worker: 'w', name: 'w', ticket: 't' };

/** Loads a queue from its rows, as a new leader does. */
function loadQueue(stored: Map<string, string>, atMs = 0): QueueStateMachine {
  const rows = {
    get: (key: string) => (stored.has(key) ? JSON.parse(stored.get(key)!) : undefined),
    set: (key: string, value: unknown) =>
      value === undefined ? stored.delete(key) : stored.set(key, JSON.stringify(value)),
    scan: () => [],
    checkQuota: () => 'fits',
  };
  const queue = new QueueStateMachine('q', new QueueRows(rows as unknown as LeaderRows, 'q'));
  const open = [...stored]
    .filter(([key]) => key.startsWith('t/'))
    .map(([, row]) => decodeTask(JSON.parse(row)));
  for (const task of open.sort((a, b) => a.seq - b.seq)) queue.enter(task, atMs);
  return queue;
}

const overlaps = (a: TaskRecord, b: TaskRecord) =>
  a.keys?.some((x) => b.keys?.some((y) => `${x}/`.startsWith(`${y}/`) || `${y}/`.startsWith(`${x}/`)));

test.each([1, 2, 3, 4, 5, 6])('seed %i: a claim gets a task exactly when one may start', (seed) => {
  const random = RandomStream.fromSeed(seed);
  const pick = <Item>(items: readonly Item[]) => items[random.below(items.length)];
  const some = <Item>(items: readonly Item[]) =>
    [pick(items), pick(items)].slice(random.below(3)).flatMap((item) => item ?? []);
  const paths = ['a', 'a/x', 'a/y', 'a/x/1', 'ab', 'b', 'b/x', 'c'];
  const stored = new Map<string, string>();
  let queue = loadQueue(stored);
  const ids: string[] = [];
  let claimCount = 0;
  for (let atMs = 0; atMs < 3_000_000; atMs += 1_000) {
    queue.tick(atMs);
    const open = [...queue.line.open.values()];
    const holders = open.filter((task) => task.lease !== undefined || task.isReserved);
    expect(holders.filter((a) => holders.some((b) => a !== b && overlaps(a, b)))).toEqual([]);
    const held = pick([...queue.working]);
    const any = pick(open);
    const action = random.below(100);
    if (action < 15 && open.length < 30) {
      const id = `t${ids.length}`;
      const task = {
        id,
        stage: 'work',
        keys: some(paths),
        after: some(ids.slice(-40)),
        priority: random.below(2),
      };
      queue.add({ ...task, tries: 3 }, `owner${random.below(2)}`, atMs);
      ids.push(id);
    } else if (action < 55) {
      const terms = { stage: pick(['work', 'work', 'land']), id: action < 22 ? any?.id : undefined };
      const startable = open.filter(
        (task) =>
          task.state === 'waiting' &&
          task.stage === terms.stage &&
          task.dueAt <= atMs &&
          task.question === undefined &&
          task.id === (terms.id ?? task.id) &&
          task.after!.every((id) => queue.find(id)?.state === 'done') &&
          !holders.some((other) => other !== task && overlaps(task, other)),
      );
      const claimed = queue.claim(claimer, atMs, { ...terms, avoid: action > 45 ? some(paths) : undefined });
      if (claimed === undefined) expect(startable).toEqual([]);
      else {
        const best = Math.max(...startable.map(({ priority }) => priority!));
        expect(startable.filter(({ priority }) => priority === best).map(({ id }) => id)).toContain(
          claimed.id,
        );
        claimCount += 1;
      }
    } else if (action < 85 && held !== undefined) {
      if (action < 58) queue.release({ ...held, stage: undefined, question: 'why?' }, 'w', atMs);
      else if (action < 64) queue.fail({ ...held, error: 'no', stage: 'work' }, 'w', atMs);
      else if (held.stage === 'work') queue.release({ ...held, stage: 'land' }, 'w', atMs);
      else queue.finish(held, 'w', atMs);
    } else if (action < 90 && any !== undefined) {
      queue.tell(any, { at: atMs, by: 'p', isOperator: false, about: 'a', text: 'because' });
    } else if (action === 90 && any !== undefined) {
      queue.stop(any, 'cancelled', atMs);
    } else if (action === 91) {
      queue = loadQueue(stored, atMs);
    } else {
      const failed = ids
        .map((id) => queue.find(id)!)
        .find(({ state }) => state === 'dead' || state === 'cancelled');
      if (failed !== undefined) queue.restart(failed, { to: 0, ticket: 'r' }, atMs);
    }
  }
  expect(claimCount).toBeGreaterThan(200);
});

test('a claim prefers a task away from the avoided keys, and takes the oldest if there is none', () => {
  const queue = loadQueue(new Map());
  for (const key of ['src/a', 'src/b', 'docs']) queue.add({ id: key.replace('/', '-'), keys: [key] }, 'o', 0);
  const claim = () => queue.claim(claimer, 0, { avoid: ['src'] })?.id;
  expect([claim(), claim(), claim(), claim()]).toEqual(['docs', 'src-a', 'src-b', undefined]);
});

test('a task with constraints is stored as never due, so that a leader of release 0.2.0 does not start it', () => {
  const stored = new Map<string, string>();
  const queue = loadQueue(stored);
  queue.add({ id: 'a', keys: ['k'] }, 'o', 0);
  queue.add({ id: 'b', after: ['a'] }, 'o', 0);
  queue.claim(claimer, 0);
  for (const id of ['a', 'b']) {
    expect(JSON.parse(stored.get(`t/q/${id}`)!)).toMatchObject({ state: 'waiting', dueAt: 8e15 });
  }
  expect(loadQueue(stored).find('a')).toMatchObject({ state: 'working', lease: { worker: 'w' } });
});

test('a dead predecessor blocks its successors until it is retried, also under a new leader', () => {
  const mesh = createQueueWorld({ nodeCount: 3 });
  const agent = mesh.join(0, 'q');
  expect(() => agent.call('add', { tasks: [{ id: 'b', after: ['a'] }, { id: 'a' }] })).toThrow('AMP-2002');
  agent.call('add', {
    tasks: [
      { id: 'a', tries: 1 },
      { id: 'b', after: ['a'], key: 'k' },
      { id: 'c', key: 'k' },
    ],
  });
  const claim = () => agent.call<TaskClaimed>('claim', { count: 3 }).map(({ id }) => id);
  expect(claim()).toEqual(['a', 'c']);
  agent.call('fail', { tasks: [{ id: 'a', fencing: 1, error: 'no' }] });
  agent.call('finish', { tasks: [{ id: 'c', fencing: 1 }] });
  mesh.world.run(5_000);
  mesh.crash(mesh.findLeader());
  expect(claim()).toEqual([]);
  expect(agent.call<TaskShown>('show', { id: 'b' })[0]).toMatchObject({ state: 'waiting', blockedBy: ['a'] });
  agent.call('retry', { id: 'a' });
  expect(claim()).toEqual(['a']);
  agent.call('finish', { tasks: [{ id: 'a', fencing: 2 }] });
  expect(claim()).toEqual(['b']);
});
