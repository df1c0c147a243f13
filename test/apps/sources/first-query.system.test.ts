/** A first query stores only what it reads, and later ones are still right. All data is invented. */
import { globSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { bitOf, fields } from '../../../apps/sources/kinds/log/requests/fields.ts';
import { createRequestReader } from '../../../apps/sources/kinds/log/requests/request-reader.ts';
import { openExit } from '../../../apps/sources/serve/open-exit.ts';
import { toAccessLine, visitTime } from './central-copy.ts';
import { askExit, makeFolder } from './local-share.ts';

const secret = 'MadeUp7Value';

function openLog() {
  const lines = Array.from({ length: 3_000 }, (_, at) =>
    toAccessLine({
      second: at,
      customer: at % 9,
      path: at === 6 ? `/in?password=${secret}` : `/é/${at}`,
      status: 200,
      ms: at,
    }),
  );
  const folder = makeFolder({ 'access.log': lines.join('') });
  const inputs = [
    { kind: 'log', file: 'access.log', path: join(folder, 'access.log'), modifiedAtMs: Date.now() },
  ] as const;
  const init = { cursorKey: Buffer.alloc(32), cacheFolder: join(folder, 'cache') };
  const { query } = askExit(openExit({ allowsQueries: true, listInputs: () => ({ inputs }) }, init));
  return {
    query: async (sql: string, scope = {}) => (await query(sql, scope)).rows,
    readCacheBytes: () =>
      globSync(`${folder}/cache/*.parquet`).reduce((sum, path) => sum + statSync(path).size, 0),
  };
}

test.each([
  ['SELECT query FROM requests WHERE query IS NOT NULL', {}, 'password=[credential]'],
  ['SELECT max(line) FROM requests', {}, '3000'],
  ['SELECT count(*) FROM requests', { since: Date.parse(visitTime(2_990)) }, '10'],
])('after a count by status, %s reads the log again', async (sql, scope, expected) => {
  const { query, readCacheBytes } = openLog();
  expect(await query('SELECT status, count(*) FROM requests GROUP BY 1')).toEqual(['200|3000']);
  const narrowBytes = readCacheBytes();
  expect(await query(sql, scope)).toEqual([expected]);
  expect(narrowBytes).toBeLessThan(readCacheBytes() / 10);
});

test.each([
  [secret, []],
  ['[credential]', ['7']],
  ['/é/2999', ['3000']],
])('a first filter by %s sees masked lines, and hides none from the next query', async (contains, lines) => {
  const { query, readCacheBytes } = openLog();
  expect(await query('SELECT line FROM lines', { contains })).toEqual(lines);
  const narrowBytes = readCacheBytes();
  expect(await query('SELECT count(text) FROM lines')).toEqual(['3000']);
  expect(narrowBytes).toBeLessThan(readCacheBytes() / 10);
});

test('in each format, a field that is read alone has the same value', () => {
  const files = globSync(join(import.meta.dirname, 'access-logs/*'));
  expect(files).not.toEqual([]);
  for (const file of files) {
    for (const [at, field] of fields.entries()) {
      const [narrow, full] = [bitOf(field) | bitOf('status'), -1].map((wanted) => {
        const { read, counts } = createRequestReader({ file }, undefined, wanted);
        const values = readFileSync(file, 'utf8')
          .split('\n')
          .map((line) => read(line)?.values[at]);
        return { values, isUnknown: counts.unknownFields & bitOf(field) };
      });
      expect(narrow, `${field} in ${file}`).toEqual(full);
    }
  }
});
