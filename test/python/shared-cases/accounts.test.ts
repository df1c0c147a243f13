/** What an account answers to each report of a thinker, and its bill. A thinker is named like its thought. */
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Agent } from '../../../client/connection/index.ts';
import { Account } from '../../../client/thinking/account.ts';
import type { Spending } from '../../../protocol/budget/spending.ts';
import type { Spent, Usage } from '../../../protocol/models/thinking.ts';
import { readCases } from './read-cases.ts';

interface Case {
  budget: Spending;
  resumed?: { spent: Spent; unrecorded: Spending };
  reports: { thought: string; answer: unknown }[];
  usage: Usage | null;
}

test.each(Object.entries(readCases<Record<string, Case>>('accounts')))('%s', async (_, row) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const serve = vi.fn();
  const agent = { did: 'did:key:own', name: 'own', calls: { serve }, on: vi.fn(), tellNode: vi.fn() };
  const account = new Account(agent as unknown as Agent, { budget: row.budget });
  const [, receive] = serve.mock.calls[0]!;
  if (row.resumed) account.resume(row.resumed.spent, row.resumed.unrecorded);

  for (const { answer, ...report } of row.reports) {
    const answering = receive({
      value: { ...report, name: report.thought, account: account.id, isLimited: true },
    });
    await vi.runAllTimersAsync();
    expect(await answering, JSON.stringify(report)).toEqual(answer);
  }
  expect((await account.close()) ?? null).toEqual(row.usage);
});
