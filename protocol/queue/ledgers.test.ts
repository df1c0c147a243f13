import { expect, test } from 'vitest';
import type { LeaderRows } from '../raft/index.ts';
import { spendBudget } from './ledgers.ts';
import type { QueueCall } from './queue-call.ts';
import type { QueueWith } from './requests.ts';

test('a daily budget begins anew on the next day, but not for a replica whose clock is behind', () => {
  const rows = new Map() as unknown as LeaderRows;
  const replica = { identity: 'writer' } as QueueCall;

  const answers = ['2027-03-01', '2027-03-01', '2027-03-02', '2027-03-01'].map((period, at) =>
    spendBudget(rows, replica, { id: `call-${at}`, period, limit: { calls: 1 } } as QueueWith<'spend'>, 0),
  );
  expect(answers).toMatchObject(
    ['open', 'used-up', 'open', 'used-up'].map((state) => ({ value: { items: [{ state }] } })),
  );
});
