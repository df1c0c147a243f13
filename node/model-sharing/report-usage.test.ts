import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { NodeId } from '../../protocol/brand.ts';
import { usageQuerySchema } from '../../protocol/models/usage-report.ts';
import { pass, useFakeTime } from '../../test/harness/fake-time.ts';
import { finish, openServingMesh, serverOf } from '../../test/harness/serving-ledgers.ts';
import { openSqliteStore } from '../adapters/sqlite-store.ts';
import type { Ledger } from './ledger.ts';
import { readOwnUsage, readStoredUsage, sumUsage } from './report-usage.ts';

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

  const { startNode } = openServingMesh();
  const parts = { store, nowMs: () => Date.parse(day) };
  const { ledger } = startNode('n0', parts);
  const model = { name: 'mini', price: { in: 1e6, out: 0 } };
  for (const [payer, run] of [
    ['dana', 'night'],
    ['erik', ''],
  ] as const) {
    const settle = ledger.reserve(serverOf(undefined, 'openai'), { payer, agent: 'poet', run }, model, {
      input: 99,
      output: 99,
    });
    ledger.flush();
    const input = payer === 'dana' ? 2 : 1;
    settle({ input, output: 0, cost: input });
  }
  ledger.flush();
  return startNode('n0', parts).ledger;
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

describe('the usage of temporary machines', () => {
  useFakeTime();

  /** `gone` has served three calls, `idle` none, and `live` one. Only `live` still answers. */
  async function openCluster() {
    const mesh = openServingMesh();
    const server = serverOf();
    const gone = mesh.startNode('gone', { temporaryName: 'gone' });
    const idle = mesh.startNode('idle', { temporaryName: 'idle' });
    const live = mesh.startNode('live', { temporaryName: 'live' });
    for (const { ledger } of [gone, idle, live]) await finish(ledger.begin(server));

    mesh.keepers.state = 'away';
    await finish(gone.spend(server, 'dana', 2));
    ((await gone.admit(server, 'erik', 'night')) as () => number)();
    await finish(live.spend(server, 'dana', 1));
    await pass(5_000);
    mesh.keepers.state = 'up';
    await pass(2_000);

    function ask(terms: object, only?: string) {
      const query = { ...usageQuerySchema.parse(terms), since: '2000' };
      const own = { ledger: live.ledger, servers: [server], machine: 'live', nameOf: String };
      const machines = new Map(['idle', 'live', 'laptop'].map((name) => [name as NodeId, name]));
      const stored = readStoredUsage(mesh.connect('head'), { ...query, only, nameOf: String });
      return finish(
        sumUsage(
          machines,
          async (node) => (node === 'live' ? readOwnUsage(own, query, only) : undefined),
          stored,
        ),
      );
    }
    return { ...mesh, ask };
  }

  test.each([
    [
      { by: 'server' },
      undefined,
      [
        { machine: 'gone', calls: 3, outputTokens: 270 },
        { machine: 'live', calls: 1 },
      ],
    ],
    [{ by: 'person' }, 'dana', [{ caller: 'dana', calls: 3 }]],
    [{ by: 'agent', run: 'night' }, undefined, [{ agent: 'poet', calls: 1 }]],
  ])('counts once in the question %j of %s', async (terms, only, usage) => {
    const { ask } = await openCluster();
    expect(await ask(terms, only)).toMatchObject({ usage, missing: ['laptop'] });
  });

  test('is reported as missing while the keepers are away', async () => {
    const { ask, keepers } = await openCluster();
    keepers.state = 'away';
    expect(await ask({ by: 'day' })).toMatchObject({
      usage: [{ calls: 1 }],
      missing: ['idle', 'laptop', 'any temporary machine'],
    });
  });
});
