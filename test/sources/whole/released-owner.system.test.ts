/** A whole statement needs nothing new of a source. */
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { unpackRelease } from '../../package/unpack-release.ts';
import { makeFolder } from '../local-share.ts';
import { openOracle, toComparable } from './one-database.ts';
import { createMachines, startQuestionMesh } from './question-mesh.ts';

const statements = [
  'SELECT country, median(bytes) FROM requests JOIN customers ON username = login GROUP BY ALL',
  'SELECT machine, count(DISTINCT username), avg(bytes), quantile_disc(bytes, 0.95) FROM requests GROUP BY ALL',
  'SELECT time, path FROM requests WHERE status = 503 ORDER BY bytes DESC, time LIMIT 5',
  'SELECT plan, sum(amount) FROM orders JOIN customers USING (login) GROUP BY ALL',
];

test('with tables and a log on machines of release 0.8.0, a statement equals one database', async () => {
  const folder = makeFolder();
  const machines = createMachines(folder);
  const released = unpackRelease('0.8.0', join(folder, 'release'));
  for (const name of ['office', 'web1']) machines.get(name)!.command = released;
  for (const machine of machines.values()) onTestFinished(async () => void (await machine.try('down')));

  const oracle = await openOracle();
  const asker = machines.get('web2')!;
  await startQuestionMesh(machines, oracle, asker);

  for (const sql of statements) {
    const result = JSON.parse(await asker.run('query', '--whole', '--json', '--timeout', '2m', sql));
    expect(toComparable(result).rows, sql).toEqual(toComparable(await oracle.query(sql)).rows);
  }
}, 600_000);
