/**
 * Public suites through three real nodes. `AMPMESH_SQL_SUITES` names a folder with one JSON file for each suite:
 * `{ setup, tables, queries }`. `setup` is SQL that fills the tables. A query with LIMIT must break its ties.
 */
import { globSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect, test } from 'vitest';
import { medianOf } from '../../../../analysis/statistics.ts';
import type { Input } from '../../../../apps/sources/kinds/index.ts';
import { makeFolder } from '../local-share.ts';
import { openOracle, startOwners, toComparable } from './one-database.ts';

const folder = process.env.AMPMESH_SQL_SUITES;
const shares = ['rowid % 3 <> 1', 'rowid % 3 = 1'];

test.skipIf(folder === undefined).each(folder ? globSync(join(folder, '*.json')).sort() : [''])(
  '%s equals one database',
  async (path) => {
    const { setup, tables, queries }: { setup: string; tables: string[]; queries: string[] } = JSON.parse(
      readFileSync(path, 'utf8'),
    );
    const oracle = await openOracle();
    const { addOwner, whole, exchanges } = await startOwners({ reusesReplies: true });
    await oracle.run(setup);
    for (const [at, share] of shares.entries()) {
      const own = makeFolder();
      const inputs: Input[] = [];
      for (const table of tables) {
        const file = `${table}.parquet`;
        await oracle.run(`COPY (FROM ${table} WHERE ${share}) TO '${join(own, file)}'`);
        inputs.push({ kind: 'table', file, path: join(own, file), modifiedAtMs: 0 });
      }
      await addOwner(`owner${at}`, at + 1, inputs, join(own, 'cache'));
    }

    const counts = { invalid: 0, answered: 0, empty: 0, refused: 0, wrong: 0 };
    const bytes: number[] = [];
    for (const sql of queries) {
      const expected = await oracle.query(sql).catch(() => undefined);
      if (expected === undefined) {
        counts.invalid += 1;
        continue;
      }

      const result = await whole(sql).catch((error: Error) => error);
      if (result instanceof Error || !result.coverage.isComplete) {
        counts.refused += 1;
        console.log('Refused:', sql, result instanceof Error ? result.message : result.coverage.gaps);
        continue;
      }
      const isOrdered = /ORDER BY [^()]+LIMIT/i.test(sql);
      const [got, wanted] = [result, expected].map((queryResult) =>
        JSON.stringify(toComparable(queryResult, isOrdered)),
      );
      counts[got === wanted ? 'answered' : 'wrong'] += 1;
      if (got !== wanted) console.log('Wrong:', sql, got!.slice(0, 600), wanted!.slice(0, 600));
      if (expected.rows.length === 0) counts.empty += 1;
      bytes.push(Buffer.byteLength(JSON.stringify(exchanges.map(({ reply }) => reply))));
    }
    console.log(
      basename(path),
      JSON.stringify({ ...counts, medianBytes: medianOf(bytes), maxBytes: Math.max(...bytes) }),
    );
    expect(counts.wrong).toBe(0);
  },
  7_200_000,
);
