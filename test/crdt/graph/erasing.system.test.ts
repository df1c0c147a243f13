/** An erased text is in no file of a real node. */
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { createCopyRows } from '../../../client/graph/copy-records.ts';
import { openMemory } from '../../../client.ts';
import { textBucket } from '../../../crdt/texts/index.ts';
import { openSqliteStore } from '../../../node/adapters/sqlite-store.ts';
import { utf8 } from '../../../protocol/bytes.ts';
import { RandomStream } from '../../../sim/clock/random.ts';
import { nodesInProcess, until } from '../../harness/nodes.ts';
import { findFilesWith, runCommand } from './real-disks.ts';

const mesh = nodesInProcess();
afterAll(() => mesh.stop());

test('an operator erases a retracted secret from every disk and copy, and the log still verifies', async () => {
  const first = await mesh.start();
  const second = await mesh.start({ operators: [first.did] });
  const third = await mesh.start({ operators: [first.did] });
  const home = join(mesh.folder, 'home');

  const memory = openMemory(await mesh.attach(second, 'ann'), 'commons');
  const secret = 'zebra4411';
  const id = await memory.claim({
    type: 'fact',
    text: `The gate code is ${secret}`,
    subject: secret,
    predicate: 'opens',
    value: secret,
    tags: [secret],
  });
  const kept = await memory.claim({ type: 'fact', text: 'The gate is green' });
  await memory.retract(id);
  expect((await memory.query({ text: secret }))[0]).toMatchObject({ id, status: 'retracted' });

  const store = createCopyRows();
  const copy = await memory.follow({ store });
  await copy.untilCurrent();
  expect(copy.query()).toHaveLength(2);
  await until(() =>
    ['n0', 'n1', 'n2'].every((name) => findFilesWith(secret, join(mesh.folder, name)).length > 0),
  );
  await third.stop();

  expect((await runCommand(home, second, 'graph', 'erase', id)).err).toContain('AMP-1220');
  const erased = await runCommand(home, first, 'graph', 'erase', id, '--json');
  expect(JSON.parse(erased.out)).toMatchObject({
    outcome: 'erased',
    unconfirmedNodes: [{ name: 'n2' }],
  });
  expect(erased.code).toBe(1);
  expect(findFilesWith(secret, mesh.folder)).toEqual([join(mesh.folder, 'n2/node.sqlite')]);

  await mesh.restart(2);
  await until(async () => (await memory.erase(id)).unconfirmedNodes.length === 0);
  expect(findFilesWith(secret, mesh.folder)).toEqual([]);
  expect(await memory.query()).toMatchObject([{ id: kept }]);
  expect(copy.query()).toMatchObject([{ id: kept }]);
  expect(store.scan(textBucket, '', '', 9)).toHaveLength(1);
  copy.close();

  await mesh.nodes[2]!.stop();
  expect(await runCommand(home, first, 'log', 'verify', '--data', join(mesh.folder, 'n2'))).toMatchObject({
    code: 0,
  });
});

test('a store keeps no copy of deleted values among thousands of others, also after a compaction', () => {
  const folder = join(mesh.folder, 'store');
  const store = openSqliteStore({ file: join(folder, 'node.sqlite') });
  const draw = RandomStream.fromSeed(1);
  const kept = new Map<string, string>();
  const doomed: string[] = [];
  const erase = (keys: readonly string[]) =>
    store.commit(keys.map((key) => ({ bucket: textBucket, key, value: null })));

  for (let round = 0; round < 30; round++) {
    const writes = Array.from({ length: 200 }, () => {
      const key = String(draw.unit());
      const text = draw.pick(['doomed', 'kept']).repeat(1 + draw.below(draw.pick([30, 30, 2_000])));
      if (text.startsWith('kept')) kept.set(key, text);
      else doomed.push(key);
      return { bucket: textBucket, key, value: utf8(text) };
    });
    store.commit(writes);
    erase(doomed.splice(draw.below(doomed.length), 50));
    if (round === 15) store.compact();
  }

  expect(findFilesWith('doomed', folder)).not.toEqual([]);
  erase(doomed);
  expect(findFilesWith('doomed', folder)).toEqual([]);

  const rows = store.scan(textBucket, '', '', 10_000);
  expect(rows.filter(({ key, value }) => Buffer.from(value).toString() === kept.get(key))).toHaveLength(
    kept.size,
  );
  store.close();
});
