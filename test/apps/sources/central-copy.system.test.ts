/** The mesh equals a central copy: a result is equal, or says what it lacks. */
import { appendFileSync, copyFileSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { connectSources, defineAgent, defineSource, type SourceQuery } from '../../../client.ts';
import { tier } from '../../tiers.ts';
import { queryCentralCopy, toAccessLine, type Visit, visitTime } from './central-copy.ts';
import { startSourceMesh } from './source-mesh.ts';

const seed = Number(process.env.AMPMESH_TEST_SEED ?? 1);
const owners = ['web1', 'web2', 'web3'];

const visit = fc.record({
  second: fc.noBias(fc.nat(86_399)),
  customer: fc.nat(20),
  path: fc.constantFrom('/cart', '/items/7', '/items/812', "/o'neil,ü"),
  status: fc.constantFrom(200, 200, 404, 500),
  ms: fc.nat(3_000),
});

const questions: readonly (SourceQuery & { central: string })[] = [
  {
    sql: "SELECT status, count(*) n, sum(num(text, 'ms')) ms FROM requests GROUP BY ALL",
    merge: 'SELECT status, sum(n), sum(ms) FROM parts GROUP BY ALL ORDER BY ALL',
    central: 'SELECT status, count(*), sum(ms) FROM visits GROUP BY ALL ORDER BY ALL',
  },
  {
    sql: "SELECT pattern(path) route, num(text, 'ms') ms, count(*) n FROM requests GROUP BY ALL",
    merge: 'SELECT route, weighted_quantile(ms, n, 0.95) FROM parts GROUP BY route ORDER BY route',
    central:
      "SELECT regexp_replace(path, '[0-9]+', 'N'), quantile_disc(ms, 0.95) FROM visits GROUP BY ALL ORDER BY ALL",
  },
  {
    sql: 'SELECT DISTINCT client, time FROM requests',
    merge: 'SELECT count(DISTINCT client), epoch(min(time)::TIME), epoch(max(time)::TIME) FROM parts',
    central: 'SELECT count(DISTINCT customer), min(second), max(second) FROM visits',
  },
  {
    sql: 'SELECT count(*) n FROM lines',
    contains: '" 500 ',
    merge: 'SELECT sum(n) FROM parts',
    central: 'SELECT count(*) FROM visits WHERE status = 500',
  },
  {
    sql: { r: 'SELECT username, count(*) n FROM requests GROUP BY ALL', c: 'FROM customers' },
    merge: 'SELECT region, sum(n) FROM r JOIN c ON username = login GROUP BY ALL ORDER BY ALL',
    central: 'SELECT customer % 3, count(*) FROM visits GROUP BY ALL ORDER BY ALL',
  },
];

let rotationCount = 0;
const nextName = (log: string) => `${log}.${++rotationCount}`;
const rotations: Record<string, (log: string) => void> = {
  none: () => undefined,
  rename(log) {
    renameSync(log, nextName(log));
    writeFileSync(log, '');
  },
  copytruncate(log) {
    copyFileSync(log, nextName(log));
    writeFileSync(log, '');
  },
  compress(log) {
    writeFileSync(`${nextName(log)}.gz`, gzipSync(readFileSync(log)));
    rmSync(log);
    writeFileSync(log, '');
  },
};

async function startOwners(firstCount: number) {
  const world = await startSourceMesh();
  const held = new Map<string, Visit[]>();
  for (const [at, name] of owners.entries()) {
    held.set(name, await fc.sample(visit, { seed: seed + at, numRuns: at === 0 ? firstCount : 50 }));
    await world.share(name, { 'access.log': held.get(name)!.map(toAccessLine).join('') });
  }
  const logOf = (name: string) => join(world.folderOf(name), 'access.log');
  return { ...world, held, logOf, sources: connectSources(world.asker) };
}

test('queries and a follower equal a central copy while logs grow and rotate', async () => {
  // The first log has two blocks.
  const { share, held, logOf, sources } = await startOwners(45_000);
  const customers = Array.from({ length: 21 }, (_, id) => `c${id},${id % 3}\n`);
  await share('crm', { 'customers.csv': `login,region\n${customers.join('')}` });
  const step = fc.record({
    owner: fc.constantFrom(...owners),
    before: fc.array(visit, { maxLength: 30 }),
    rotation: fc.constantFrom(...Object.keys(rotations)),
    after: fc.array(visit, { maxLength: 30 }),
    delayMs: fc.nat(300),
    window: fc.option(fc.noBias(fc.tuple(fc.nat(43_000), fc.integer({ min: 43_000, max: 86_399 }))), {
      freq: 2,
    }),
  });
  let { cursor } = await sources.follow();

  const steps = await fc.sample(step, { seed, numRuns: tier === 'long' ? 60 : 10 });
  for (const [at, one] of steps.entries()) {
    const log = logOf(one.owner);
    const { central, ...request } = questions[at % questions.length]!;
    const [first = 0, last = Infinity] = one.window ?? [];
    appendFileSync(log, one.before.map(toAccessLine).join(''));
    held.get(one.owner)!.push(...one.before);

    // The rotation happens while the query runs.
    const [result] = await Promise.all([
      sources.query({ ...request, ...(one.window && { since: visitTime(first), until: visitTime(last) }) }),
      sleep(one.delayMs).then(() => rotations[one.rotation]!(log)),
    ]);
    const inside = [...held.values()].flat().filter(({ second }) => second >= first && second <= last);
    expect(result.coverage).toMatchObject({ isComplete: true });
    expect(result.rows, `seed ${seed}, step ${at}`).toEqual(await queryCentralCopy(inside, central));

    appendFileSync(log, one.after.map(toAccessLine).join(''));
    held.get(one.owner)!.push(...one.after);
    const batch = await sources.follow({ cursor });
    expect(batch.records.map(({ text }) => `${text}\n`)).toEqual(
      [...one.before, ...one.after].map(toAccessLine),
    );
    expect(batch.coverage.gaps).toEqual([]);
    cursor = batch.cursor;
  }
});

test('a cut, damaged or late part never enters a total, and is named', async () => {
  const { held, logOf, sources, run } = await startOwners(3_000);
  const merge = 'SELECT count(*), sum(status) FROM parts';
  const central = (names: readonly string[]) =>
    queryCentralCopy(
      names.flatMap((name) => held.get(name)!),
      'SELECT count(*), sum(status) FROM visits',
    );

  const cut = await sources.query({ sql: 'SELECT status, repeat(text, 20) FROM requests', merge });
  expect(cut.rows).toEqual(await central(['web2', 'web3']));
  expect(cut.coverage).toMatchObject({ isComplete: false, gaps: [{ source: 'web1', severity: 'cut' }] });

  const packed = `${logOf('web2')}.1.gz`;
  writeFileSync(packed, gzipSync(readFileSync(logOf('web1'))).subarray(0, -500));
  const damaged = await sources.query({ sql: 'SELECT status FROM requests', merge });
  expect(damaged.rows).toEqual(await central(owners));
  expect(damaged.coverage).toMatchObject({
    isComplete: false,
    gaps: [{ source: 'web2', severity: 'unread' }],
  });
  rmSync(packed);

  const never = Promise.withResolvers<string[]>();
  await run(
    defineAgent({ name: 'frozen', skills: [defineSource({ name: 'frozen', log: () => never.promise })] }),
  );
  const late = await sources.query({ sql: 'SELECT status FROM requests', merge, timeoutMs: 8_000 });
  never.resolve([]);
  const missing = late.coverage.gaps.map(({ source }) => source);
  expect(missing).toContain('frozen');
  expect(late.rows).toEqual(await central(owners.filter((name) => !missing.includes(name))));
  expect(late.coverage).toMatchObject({ isComplete: false, machines: { answered: 0, total: 1 } });
});
