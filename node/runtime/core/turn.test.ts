import { expect, test, vi } from 'vitest';
import { SimKernel } from '../../../sim/clock/kernel.ts';
import { createSimClock } from '../../../sim/shell/index.ts';
import { Turn } from './turn.ts';

test('an unhurried write shares the next commit, and gets its own only after 500 ms', () => {
  const kernel = new SimKernel();
  const commit = vi.fn();
  const turn = new Turn({ clock: createSimClock(kernel), store: { commit } }, { onStoreFailed: vi.fn() });
  const write = (key: string) => turn.persist('bucket', key, 'value');
  const listSizes = () => commit.mock.calls.map(([writes]) => writes.length);

  turn.unhurried(() => write('a'));
  kernel.runFor(100);
  write('b');
  kernel.runFor(100);
  turn.unhurried(() => write('c'));
  kernel.runFor(499);
  expect(listSizes()).toEqual([2]);

  kernel.runFor(2);
  expect(listSizes()).toEqual([2, 1]);
});

test('a write for a later commit holds back no message, and joins a commit that is needed anyway', () => {
  const kernel = new SimKernel();
  const commit = vi.fn();
  const turn = new Turn({ clock: createSimClock(kernel), store: { commit } }, { onStoreFailed: vi.fn() });
  const write = () => turn.persist('bucket', 'key', 'value');
  const send = vi.fn();
  const listSizes = () => commit.mock.calls.map(([writes]) => writes.length);

  for (let at = 0; at < 4; at++) {
    turn.beforeLaterCommit(write);
    turn.afterCommit(send);
    kernel.runFor(100);
  }
  expect([send.mock.calls.length, listSizes()]).toEqual([4, []]);
  kernel.runFor(101);
  expect(listSizes()).toEqual([1]);

  turn.beforeLaterCommit(write);
  write();
  kernel.runFor(1_000);
  turn.beforeLaterCommit(write);
  turn.flush();
  expect(listSizes()).toEqual([1, 2, 1]);
});
