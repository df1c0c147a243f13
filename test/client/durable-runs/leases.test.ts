/** A node renews the leases of keyed calls for a silent worker on its host, and for no other. */
import { expect, test } from 'vitest';
import type { TaskClaimed, TaskShown } from '../../../protocol/queue/task-record.ts';
import { createQueueWorld } from '../../node/queues/queue-world.ts';

/** The lease of 5 s, and time for the leader to notice its end. */
const takeoverMs = 5_500;
const attempt = { id: 'a', fencing: 1 };

/** A worker claims the task `a`, and then sends nothing. Its node is no keeper. */
function claimCall({ isSameHost = true, queue = '@state.chat' } = {}) {
  const mesh = createQueueWorld({ nodeCount: 4, neverKeepers: [3] });
  const { world } = mesh;
  const caller = mesh.join(0, queue);
  const worker = mesh.join(3, queue);
  const peer = world.places[3]!.peer!;
  const agent = peer.local.get(worker.did)!;
  const link = Object.assign(agent.link!, { isSameHost });

  caller.call('add', { tasks: ['a', 'b'].map((id) => ({ id, key: 'ada', deadlineMs: 60_000 })) });
  expect(worker.call<TaskClaimed>('claim')).toMatchObject([attempt]);

  return {
    ...mesh,
    worker,
    disconnect: () => peer.agents.disconnect(agent, link),
    reconnect: () => peer.agents.connect(agent, link, {}),
    readStateAfter(delayMs: number, id = 'a') {
      world.run(delayMs);
      return caller.call<TaskShown>('show', { id })[0]!.state;
    },
  };
}

test('a silent worker keeps its call through a change of leader, until the deadline', () => {
  const { readStateAfter, crash, findLeader } = claimCall();
  expect(readStateAfter(20_000)).toBe('working');

  crash(findLeader());
  expect(readStateAfter(30_000)).toBe('working');
  expect(readStateAfter(11_000)).toBe('dead');
});

test('it keeps a call that it claimed with its previous result', () => {
  const { readStateAfter, worker } = claimCall();
  worker.call('finish', { tasks: [attempt], claim: 1 });
  expect(readStateAfter(12_000, 'b')).toBe('working');
});

test('it keeps a call that it renewed after reconnecting', () => {
  const { readStateAfter, worker, disconnect, reconnect } = claimCall();
  disconnect();
  reconnect();
  worker.call('renew', { tasks: [attempt] });
  expect(readStateAfter(12_000)).toBe('working');
});

test.each(['worker', 'node'])('the call is free one lease after its %s has died', (victim) => {
  const { readStateAfter, disconnect, crash } = claimCall();
  expect(readStateAfter(12_000)).toBe('working');

  if (victim === 'worker') disconnect();
  else crash(3);
  expect(readStateAfter(takeoverMs)).toBe('waiting');
});

test('a silent worker on another host loses its call, because that host may be gone', () => {
  expect(claimCall({ isSameHost: false }).readStateAfter(takeoverMs)).toBe('waiting');
});

test('a silent worker loses the task of an ordinary queue', () => {
  expect(claimCall({ queue: 'plain' }).readStateAfter(31_000)).toBe('waiting');
});
