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
