import { expect, test } from 'vitest';
import type { ModelServer } from '../../protocol/models/shared-models.ts';
import { createSimDisk } from '../../sim/shell/sim-store.ts';
import { Ledger } from './ledger.ts';

const machine = 'did:key:z6MkhaXgBZDvotDkL5257faiztiGiC2QtKLGpbnnEGta2doK';
const budget = { per: 'day', person: { tokens: 10 }, total: { tokens: 1_000 } };

test.each([
  ['ann', [10, 1_000]],
  [machine, [1_000]],
])('the calls of %s count against the limits %j', (payer, limits) => {
  const store = createSimDisk().open();
  const ledger = new Ledger({ store, nowMs: () => 0, limitsOf: () => [], onFatal: () => undefined });

  const budgets = ledger.readBudgets({ name: 'hosted', budget } as ModelServer, payer);
  expect(budgets.map(({ limit }) => limit)).toEqual(limits);
});
