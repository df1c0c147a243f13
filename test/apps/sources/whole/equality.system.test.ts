/** One whole statement equals one DuckDB with all rows, or says why not. All data is invented. */

import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { RandomStream } from '../../../../sim/clock/random.ts';
import { drawStatement } from './draw-statement.ts';
import { countSent, openOracle, startOwners, toComparable } from './one-database.ts';

const seed = Number(process.env.AMPMESH_TEST_SEED ?? 1);
const statementCount = Number(process.env.AMPMESH_TEST_STATEMENTS ?? 25);
const [createJobs, createKinds, ...traps] = readFileSync(new URL('traps.sql', import.meta.url), 'utf8')
  .split('\n')
  .filter((line) => /^[A-Z]/.test(line));

/** The owners have 64, 22 and 4 jobs. The last lacks a column, and writes another in capitals. */
async function spreadTables() {
  const oracle = await openOracle();
  const world = await startOwners();
  await oracle.run(`${createJobs} ${createKinds}`);

  await world.addOwner('large', 0, [
    await oracle.toTable('jobs', 'FROM jobs WHERE ms IS NOT NULL AND id % 4 > 0'),
    await oracle.toTable('kinds', 'FROM kinds WHERE weight = 1'),
  ]);
  await world.addOwner('medium', 1, [
    await oracle.toTable('jobs', 'FROM jobs WHERE ms IS NOT NULL AND id % 4 = 0'),
    await oracle.toTable('kinds', 'FROM kinds WHERE weight <> 1'),
  ]);
  await world.addOwner('small', 2, [
    await oracle.toTable('jobs', 'SELECT * EXCLUDE (ms) RENAME (note AS NOTE) FROM jobs WHERE ms IS NULL'),
  ]);

  async function compare(sql: string, isOrdered = /ORDER BY [^()]+$/.test(sql)) {
    const result = await world.whole(sql);
    expect
      .soft(toComparable(result, isOrdered), sql)
      .toEqual(toComparable(await oracle.query(sql), isOrdered));
    return result;
  }
  return { ...world, oracle, compare };
}

test.each([0, 1])('the traps equal one database, half %i', async (half) => {
  const { compare } = await spreadTables();
  for (const sql of traps.filter((_, at) => at % 2 === half)) {
    expect((await compare(sql)).coverage.isComplete, sql).toBe(true);
  }
});

test(`statements of seed ${seed} equal one database, and a missing machine is named`, async () => {
  const { compare, oracle, mesh } = await spreadTables();
  const draw = RandomStream.fromSeed(seed);
  for (let count = 0; count < statementCount; count += 1) {
    expect((await compare(drawStatement(draw))).coverage.isComplete).toBe(true);
  }

  await mesh.nodes[2]!.stop();
  await oracle.run('DELETE FROM jobs WHERE ms IS NULL');
  expect((await compare(drawStatement(draw))).coverage).toMatchObject({
    isComplete: false,
    machines: { answered: 2, total: 3 },
    gaps: expect.arrayContaining([expect.objectContaining({ source: 'small', severity: 'failed' })]),
  });
});

test('each rule saves rows, or their copies', async () => {
  const { compare, whole } = await spreadTables();
  const rowsByRule = [
    ['drop columns', 'SELECT kind FROM jobs', 21],
    ['filter', 'SELECT * FROM jobs WHERE id < 4', 4],
    ['compute at the owner', 'SELECT id % 2 FROM jobs', 6],
    [
      'partial aggregates',
      'SELECT team, avg(id), max(seen) FROM jobs JOIN kinds USING (kind) GROUP BY 1',
      33,
    ],
    ['first rows', 'SELECT * FROM jobs ORDER BY id DESC LIMIT 2 OFFSET 1', 9],
    ['a star in EXISTS', 'SELECT EXISTS (SELECT * FROM jobs)', 3],
    ['equal parts', 'SELECT count(*) FROM jobs a, jobs b', 3],
    ['the clock', 'SELECT count(*) FROM jobs WHERE seen < now() - INTERVAL 1 HOUR', 3],
  ] as const;
  for (const [rule, sql, rowsMax] of rowsByRule) {
    expect.soft(countSent(await compare(sql)), rule).toBeLessThanOrEqual(rowsMax);
  }

  const copiesByRule = [
    ['skip the copies', 'count(DISTINCT ms), avg(id)', false],
    [
      'weigh quantiles',
      'median(ms), quantile_cont(ms, 0.9), quantile_disc(id / 2, [0.5, 0.95]), count(*)',
      false,
    ],
    ['no rule', 'stddev(ms)', true],
  ] as const;
  for (const [rule, outputs, isExpanded] of copiesByRule) {
    const { rows } = await whole(`SELECT upper(kind), ${outputs} FROM jobs GROUP BY ALL`, { explain: true });
    expect.soft(rows.join().includes('unnest'), rule).toBe(isExpanded);
  }

  // DuckDB prints VALUES as another tree.
  const unprintable = 'SELECT count(*) FROM jobs JOIN (VALUES (1), (7)) wanted(id) USING (id)';
  await compare(unprintable);
  expect((await whole(unprintable, { explain: true })).coverage.gaps).toMatchObject([
    { severity: 'assumed', text: expect.stringContaining('cannot be printed') },
  ]);
});
