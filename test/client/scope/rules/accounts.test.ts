/** Budgets and bills, as `docs/reference/calls.md` describes them. */

import { expect, test } from 'vitest';
import { Account } from '../../../../client/thinking/index.ts';
import { sendReport } from '../../../../client/thinking/send-report.ts';
import { outliveAccount, toAccountAddress, toReplyAccount } from '../../../../protocol/calls/index.ts';
import { useFakeTime } from '../../../harness/fake-time.ts';
import { linkAgents } from './linked-agents.ts';

useFakeTime();

/** Only the outer account has the budget. */
function nest(budget = {}) {
  const agents = linkAgents();
  const outer = new Account(agents.boss, { budget });
  const inner = new Account(agents.lead, { outer: outer.address });
  return { ...agents, outer, inner };
}

test.each([{ calls: 2 }, { tokens: 20 }, { cost: 4 }])(
  'the budget %o limits nested work, and both accounts bill it',
  async (budget) => {
    const { outer, inner, think } = nest(budget);
    expect(await think(inner, 3)).toEqual(['open', 'open', 'used-up']);

    for (const account of [inner, outer]) {
      expect(account.hasRefused).toBe(true);
      expect(await account.close()).toEqual({ calls: 2, tokens: 20, cost: 4, unknown: [] });
    }
  },
);

test('the leftover work of a nested request stays within the outer budget', async () => {
  const { inner, think } = nest({ calls: 1 });
  await inner.close();
  expect(await think(inner, 2)).toEqual(['late', 'used-up']);
});

test.each([
  [{}, false],
  [{ calls: 0 }, true],
])('below the budget %o, the id on a ballot says that it is limited: %s', (budget, isLimited) => {
  const { lead, inner } = nest(budget);
  expect(toAccountAddress(lead.did, inner.id).isLimited).toBe(isLimited);
});

test.each([
  [{}, 'open'],
  [{ calls: 9 }, 'wait'],
])('if the requester with the budget %o is lost, a nested thinker gets %s', async (budget, answer) => {
  const { boss, inner, think, lose } = nest(budget);
  lose(boss);
  expect(await think(inner)).toEqual([answer]);
  expect(inner.hasRefused).toBe(false);
});

test.each([{}, { calls: 9 }])(
  'below a reply, the budget %o admits only calls that it bills',
  async (budget) => {
    const { boss, lead, outer, think, lose } = nest(budget);
    const inner = new Account(lead, { outer: toReplyAccount(outer.address) });
    expect(await think(inner)).toEqual(['open']);

    await outer.close();
    expect(await think(inner)).toEqual(['closed']);
    lose(boss);
    expect(await think(inner)).toEqual(['wait']);

    expect(inner).toMatchObject({ hasRefused: false, spent: { calls: 1 }, address: { isOfReply: true } });
  },
);

test('a call with a key outlives the reply that has made it', () => {
  expect(outliveAccount(toReplyAccount(nest().outer.address), false)?.isOfReply).toBeUndefined();
});

test('nested work stops if its outer budget has moved away', async () => {
  const { outer, inner, think } = nest({ calls: 9 });
  await outer.close('moved');
  expect(await think(inner)).toEqual(['used-up']);
});

test('a call in flight counts against the budget, and is billed as unknown', async () => {
  const { worker, outer, think } = nest({ calls: 1 });
  await sendReport(worker, outer.address, { step: 'ask', thought: 'long', name: 'slow' });

  expect(await think(outer)).toEqual(['used-up']);
  expect(await outer.close()).toMatchObject({ calls: 1, unknown: ['slow'] });
  expect(outer.spent.calls).toBe(1);
});

test('all bills name the lost workers, and those that have never reported', async () => {
  const { outer, inner, think } = nest();
  inner.addUnmetered('worker');
  inner.addUnmetered('command');
  inner.addUnknown('lost');
  await think(inner);

  for (const account of [inner, outer]) expect((await account.close())?.unknown).toEqual(['command', 'lost']);
});

test('wasted runs add up in all accounts above', async () => {
  const { outer, inner } = nest();
  await inner.waste(1);
  await inner.waste(3);
  expect([inner.wastedCount, outer.wastedCount]).toEqual([4, 4]);
});

test('a last try holds for all accounts below', () => {
  const { lead, outer } = nest();
  const address = { ...outer.address, isLastTry: true };
  expect(new Account(lead, { outer: address }).address.isLastTry).toBe(true);
});

test.each([
  ['left', true, 'left'],
  ['left', false, 'closed'],
  ['closed', true, 'closed'],
] as const)('after the end %s, a watcher with wantsCause %s gets %s', async (end, wantsCause, answer) => {
  const { worker, outer } = nest({ calls: 1 });
  await outer.close(end);
  expect(await sendReport(worker, outer.address, { step: 'watch', wantsCause })).toBe(answer);
});

test('a requester remembers the budgets of its latest 1,000 ended requests', async () => {
  const { boss, think } = linkAgents();
  const accounts = Array.from({ length: 1_001 }, () => new Account(boss, { budget: { calls: 1 } }));
  for (const account of accounts) await account.close();
  await new Account(boss).close();

  expect(await think(accounts[0]!)).toEqual(['closed']);
  expect(await think(accounts[1]!)).toEqual(['late']);
});

test('a resumed account does not count the calls of a continuing thinker twice', async () => {
  const { worker, outer } = nest({ calls: 9 });
  const address = { ...outer.address, id: 'lasting' };
  outer.resume({ calls: 2, tokens: 0, cost: 0 });
  outer.openAs(address.id);

  const head = { thought: 'long', name: 'worker' };
  await sendReport(worker, address, {
    ...head,
    step: 'alive',
    isCalling: true,
    spent: { calls: 1, tokens: 10, cost: 0 },
  });
  await sendReport(worker, address, { ...head, step: 'end', spent: { calls: 2, tokens: 20, cost: 0 } });
  expect(await outer.close()).toEqual({ calls: 2, tokens: 20, cost: 0, unknown: ['boss'] });
});
