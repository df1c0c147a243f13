import { expect, test, vi } from 'vitest';
import { createMemoryStore } from '../../../../client/connection/index.ts';
import { openBudgetAccount } from '../../../../client/internal.ts';
import { openJournal } from '../journal.ts';
import { guardTools } from './guard-tools.ts';

test.each([
  ['that was finished gives its result again', Promise.resolve({ text: 'paid' }), 'paid'],
  ['that was interrupted is named as unsure', new Promise<never>(() => undefined), 'may or may not'],
])('after a restart a write %s, and is not made twice', async (_name, result, told) => {
  const journal = openJournal(createMemoryStore());
  const run = vi.fn(() => result);
  const callContext = { id: 'task', asker: 'a', request: '', signal: new AbortController().signal };
  const startAndCall = () =>
    guardTools({
      journal,
      budget: openBudgetAccount({}, { journal, usage: journal }),
      approvals: { ask: vi.fn() },
      audit: vi.fn(),
    })(
      [{ name: 'pay', description: '', input: {}, isWrite: true, run }],
      { name: 'pay', input: {} },
      { callContext, key: 'call' },
    );
  void startAndCall();
  await expect.poll(() => run).toHaveBeenCalled();
  expect((await startAndCall()).text).toContain(told);
  expect(run).toHaveBeenCalledOnce();
});
