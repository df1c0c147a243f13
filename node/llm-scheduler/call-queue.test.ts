import { expect, test } from 'vitest';
import { createCallQueue } from './call-queue.ts';
import { readModelSettings } from './model-settings.ts';

test.each([
  ['fifo', 'iaaabbu'],
  ['round-robin', 'iabuaba'],
  ['priority', 'uababai'],
] as const)('the order %s, with one cancelled caller', (order, expected) => {
  const priorities: Record<string, 'urgent' | 'idle'> = { u: 'urgent', i: 'idle' };
  const calls = [...'xiaaabbu'].map((agent) => ({ agent, priority: priorities[agent] ?? 'normal' }) as const);
  const queue = createCallQueue(order);
  for (const call of calls) queue.add(call);
  queue.remove(calls[0]!);
  expect(Array.from({ length: queue.size }, () => queue.next()!.agent).join('')).toBe(expected);
});

test('a server has its own number of slots, however its address is written', () => {
  const { slotsOf } = readModelSettings({ modelSlots: ['8', 'http://localhost:5/v1=2'] });
  expect(['http://127.0.0.1:5', 'http://127.0.0.1:6'].map(slotsOf)).toEqual([2, 8]);
  expect(() => readModelSettings({ modelSlots: ['0'] })).toThrow('a number from 1');
  expect(() => readModelSettings({ has: ['gpu=24'] })).toThrow('gpu-memory=24GB');
});
