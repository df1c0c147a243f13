import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { usageQuerySchema } from '../../protocol/models/usage-report.ts';
import { openSqliteStore } from '../adapters/sqlite-store.ts';
import { Ledger } from './ledger.ts';
import { readOwnUsage } from './report-usage.ts';

const day = '2027-01-08';

/** A ledger with one row of release 0.12.0 and two later calls, after a restart. */
function openLedger(): Ledger {
  const folder = mkdtempSync(join(tmpdir(), 'ledger-'));
  const store = openSqliteStore({ file: join(folder, 'node.db') });
  onTestFinished(() => {
    store.close();
    rmSync(folder, { recursive: true });
  });
  const value = '{"calls":3,"inputTokens":30,"outputTokens":3,"cost":0.5}';
  store.commit([{ bucket: 'model-usage-1', key: `openai\n${day}\ndana`, value }]);

  const parts = { store, nowMs: () => Date.parse(day), limitsOf: () => [], onFatal: expect.unreachable };
  const ledger = new Ledger(parts);
  const model = { name: 'mini', price: { in: 1e6, out: 0 } };
  for (const [payer, run] of [
    ['dana', 'night'],
    ['erik', ''],
  ] as const) {
    const settle = ledger.reserve({ server: 'openai', payer, agent: 'poet', model: 'mini', run }, model, {
      input: 99,
      output: 99,
    });
    ledger.flush();
    const input = payer === 'dana' ? 2 : 1;
    settle({ input, output: 0, cost: input });
  }
  ledger.flush();
  return new Ledger(parts);
}

test.each([
  [
    { by: 'person' },
    undefined,
    [
      { caller: 'dana', calls: 4, cost: 2.5 },
      { caller: 'erik', calls: 1, cost: 1 },
    ],
  ],
  [
    { by: 'agent' },
    undefined,
    [
      { agent: 'poet', calls: 2, cost: 3 },
      { agent: '', calls: 3, cost: 0.5 },
    ],
  ],
  [{ by: 'run,day' }, undefined, [{ run: 'night', day, calls: 1, cost: 2 }]],
  [{ by: 'model', agent: 'poet' }, 'erik', [{ model: 'mini', calls: 1, cost: 1 }]],
  [{ by: 'person', person: 'dana' }, 'erik', []],
])('the question %j of %s has the rows %j', async (terms, only, usage) => {
  const parts = { ledger: openLedger(), servers: [], machine: 'attic', nameOf: String };
  const query = { ...usageQuerySchema.parse(terms), since: '2027-01' };
  expect((await readOwnUsage(parts, query, only)).usage).toMatchObject(usage);
});
