/** Machines of two releases must print and parse SQL alike. */
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { unpackRelease } from '../../../package/unpack-release.ts';
import { makeFolder } from '../local-share.ts';
import { openOracle, toComparable } from './one-database.ts';
import { createMachines, startQuestionMesh } from './question-mesh.ts';

const statements = [
  'SELECT country, median(bytes) FROM requests JOIN customers ON username = login GROUP BY ALL',
  'SELECT machine, count(DISTINCT username), avg(bytes), quantile_disc(bytes, 0.95) FROM requests GROUP BY ALL',
  'SELECT time, path FROM requests WHERE status = 503 ORDER BY bytes DESC, time LIMIT 5',
  'SELECT plan, sum(amount) FROM orders JOIN customers USING (login) GROUP BY ALL',
  "SELECT count(*) FILTER (path ~ '/a'), count(*) FILTER (path ~ '/a.*'), count(bytes % 0) FROM requests",
  'SELECT list_sum(list_transform([status, 1], x -> x * 2)) AS twice, count(*) FROM requests GROUP BY ALL',
  "SELECT status::text || '!', status NOT IN (200, 404), true, count(*) FROM requests WHERE bytes > 1e-1 GROUP BY ALL",
  "SELECT date_trunc('hour', time), count(*) FROM requests WHERE time > TIMESTAMP '2026-03-09' + INTERVAL 1 HOUR GROUP BY ALL",
];

test('among machines of 0.13.0 and of this release, a statement equals one database at both', async () => {
  const folder = makeFolder();
  const machines = createMachines(folder);
  const released = unpackRelease('0.13.0', join(folder, 'release'));
  for (const name of ['office', 'web1']) machines.get(name)!.command = released;
  for (const machine of machines.values()) onTestFinished(async () => void (await machine.try('down')));

  const oracle = await openOracle();
  const asker = machines.get('web2')!;
  await startQuestionMesh(machines, oracle, { asker });

  for (const name of ['web2', 'office']) {
    for (const sql of statements) {
      const json = await machines.get(name)!.run('query', '--whole', '--json', '--timeout', '2m', sql);
      const expected = toComparable(await oracle.query(sql)).rows;
      expect.soft(toComparable(JSON.parse(json)).rows, `${name}: ${sql}`).toEqual(expected);
    }
  }
}, 600_000);
