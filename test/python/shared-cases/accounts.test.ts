/** What an account answers to each report of a thinker, and its bill. A thinker is named like its thought. */

import { expect, onTestFinished, test, vi } from 'vitest';
import { type Agent, makeId } from '../../../client/connection/index.ts';
import { Account } from '../../../client/thinking/account.ts';
import { AccountLease } from '../../../client/thinking/account-lease.ts';
import type { SendSliceRequest } from '../../../protocol/budget/slice-holder.ts';
import type { Slice, SliceRequest } from '../../../protocol/budget/slices.ts';
import type { Spending } from '../../../protocol/budget/spending.ts';
import type { Usage } from '../../../protocol/models/thinking.ts';
import { readCases } from './read-cases.ts';

interface Case {
  budget: Spending;
  /** What the account's ledger has of earlier attempts. */
  stored?: Slice;
  /** `ledger`: what the keepers have after that report. */
  reports: { thought: string; answer: unknown; ledger?: Pick<SliceRequest, 'used' | 'uses'> }[];
  usage: Usage | null;
}

test.each(Object.entries(readCases<Record<string, Case>>('accounts')))('%s', async (_, row) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const serve = vi.fn();
  const agent = { did: 'did:key:own', name: 'own', calls: { serve }, on: vi.fn(), tellNode: vi.fn() };
  const send = vi.fn<SendSliceRequest>(async () => row.stored!);
  const lease = row.stored && new AccountLease(send, row.budget);
  const earlier = await lease?.adopt();
  const account = new Account(agent as unknown as Agent, { budget: row.budget, lease });
  const [, receive] = serve.mock.calls[0]!;
  const id = lease ? makeId() : account.id;
  if (lease) account.openAs(id);
  if (earlier) account.resume(earlier);

  for (const { answer, ledger, ...report } of row.reports) {
    const answering = receive({ value: { ...report, name: report.thought, account: id, isLimited: true } });
    await vi.runAllTimersAsync();
    expect(await answering, JSON.stringify(report)).toEqual(answer);
    if (ledger) expect(send.mock.lastCall![0], JSON.stringify(report)).toMatchObject(ledger);
  }
  expect((await account.close()) ?? null).toEqual(row.usage);
});
