import { expect, test } from 'vitest';
import type { Did } from '../../../protocol/brand.ts';
import { callLimits, listenSkill } from '../../../protocol/calls/index.ts';
import { OpenCalls } from './open-calls.ts';

test('questions and other calls of one agent each have their own limit', () => {
  const calls = new OpenCalls('worker');
  const ends = { caller: 'a' as Did, worker: 'b' as Did, atMs: 0, deadlineAt: 1 };
  const add = (skill: string, at: number) => calls.add({ ...ends, skill, id: `${skill} ${at}` });

  for (const skill of [listenSkill, 'book']) {
    const added = Array.from({ length: callLimits.openMax + 1 }, (_, at) => add(skill, at));
    expect(added.indexOf(false)).toBe(callLimits.openMax);
  }
  calls.take(ends.worker, ends.caller, `${listenSkill} 0`);
  expect([add('book', -1), add(listenSkill, -1)]).toEqual([false, true]);
});
