/** Data that only resembles other data counts. A copy with evidence of its origin counts once. */
import { execFileSync } from 'node:child_process';
import { linkSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { lacksData } from '../../../protocol/sources/index.ts';
import { isLong, readFirstSeed } from '../../tiers.ts';
import { writeFiles } from '../documents/owners.ts';
import { makeFolder, openLocalShare } from './local-share.ts';
import { hasPostgres, listPostgresInputs, startPostgres } from './postgres-server.ts';
import { time } from './source-mesh.ts';
import { startOwners } from './whole/one-database.ts';

const notice = (part: string) => ({ severity: 'assumed', text: expect.stringContaining(part) });
const toText = (lines: readonly string[]) => `${lines.join('\n')}\n`;
const listEvents = (count: number, from = 0, status = 200) =>
  Array.from(
    { length: count },
    (_, at) => `${time(from + at)} probe ${status} ${'of the site '.repeat(40)}end`,
  );

/** A beginning, a middle and an end. A long one exceeds every sample. Most have the same lines in all logs. */
const sections = fc.array(fc.constantFrom<number>(200, 200, 200, 503), { minLength: 1, maxLength: 3 });
const log = fc.record({
  folder: fc.constantFrom('', 'acme', 'birch', 'acme/eu'),
  name: fc.constantFrom('app.log', 'app.1.log', 'shop.app.log', 'app-2.log'),
  statuses: fc.oneof(sections, fc.constantFrom<number[]>([200, 200, 200], [200, 503, 200])),
  rotation: fc.constantFrom('none', 'rename', 'copy', 'gzip', 'link'),
});
const logs = fc.uniqueArray(log, {
  minLength: 4,
  maxLength: 12,
  selector: ({ folder, name }) => join(folder, name),
});

test('queries and followers get the events that were written, whatever the logs have in common', () =>
  fc.assert(
    fc.property(logs, fc.constantFrom(1, 4, 80), async (all, length) => {
      const root = makeFolder();
      const written: string[] = [];
      for (const [at, { folder, name, statuses, rotation }] of all.entries()) {
        const file = join(folder, name);
        const events = statuses.flatMap((status, part) => listEvents(length, part * length, status));
        const isRenamed = rotation === 'rename' && events.length > length;
        written.push(...events);

        writeFiles(root, { [file]: toText(events.slice(isRenamed ? length : 0)) });
        if (isRenamed || rotation === 'copy') {
          writeFiles(root, { [`${file}.1`]: toText(events.slice(0, length)) });
        }
        if (rotation === 'gzip') writeFiles(root, { [`${file}-20260309.gz`]: gzipSync(toText(events)) });
        if (rotation === 'link') linkSync(join(root, file), join(root, `link${at}.log`));
      }

      const { query, operate } = openLocalShare(root, ['logs']);
      const expected = written.map((text) => text.slice(0, 34)).sort();
      const { rows, gaps } = await query('SELECT text[:34] FROM lines ORDER BY 1');
      expect([rows, gaps.filter(lacksData)]).toEqual([expected, []]);

      const followed: string[] = [];
      let cursor: string | undefined;
      for (let hasMore = true; hasMore;) {
        const reply = await operate({ kind: 'follow', since: 1, cursor });
        followed.push(...reply.records.map(({ text }) => text.slice(0, 34)));
        ({ cursor, hasMore } = reply);
      }
      expect(followed.sort()).toEqual(expected);
    }),
    { seed: readFirstSeed(1), numRuns: isLong ? 60 : 12, endOnFailure: true },
  ));

test.each(['shop.log', 'blog.log.1'])('%s counts if only its middle differs from blog.log', async (file) => {
  const events = listEvents(400);
  const failing = events.map((text, at) =>
    at >= 80 && at < 120 ? text.replace('probe 200', 'err-50317') : text,
  );
  const { query, lookUp } = openLocalShare(
    makeFolder({ 'blog.log': toText(events), [file]: toText(failing) }),
    ['logs'],
  );

  expect(await query("SELECT count(*), count_if(text LIKE '%err-%') FROM lines")).toEqual({
    rows: ['800|40'],
    gaps: [],
  });
  expect(await lookUp('err-50317')).toContainEqual(expect.objectContaining({ file }));
});

test('forty jobs with equal lines all count, each without its copy, and a notice says so', async () => {
  const files = Array.from({ length: 40 }, (_, at) => [
    [`job${at}/backup.log`, toText(listEvents(at === 0 ? 12 : 30))],
    [`job${at}/backup.log.1`, toText(listEvents(1))],
  ]);
  const { query } = openLocalShare(makeFolder(Object.fromEntries(files.flat())), ['logs']);
  expect(await query('SELECT count(DISTINCT file), count(*) FROM lines')).toEqual({
    rows: [`40|${39 * 30 + 12}`],
    gaps: [notice('all counted'), notice('counted once')],
  });
});

test('projects from one starter all count', async () => {
  const { share, folderOf, whole } = await startOwners();
  mkdirSync(folderOf('repos'));
  const script = `commit() { git -C $1 -c user.name=A -c user.email=a@example.com commit -q --allow-empty -m $1; }
    git init -q ../starter; commit ../starter
    for name in billing search; do
      git clone -q ../starter $name; echo $name > $name/README.md; git -C $name add .; commit $name
    done`;
  execFileSync('sh', ['-ec', script], { cwd: folderOf('repos'), stdio: 'pipe' });
  await share('repos', {}, { include: ['history', 'repositories', 'queries'] });

  expect(await whole('SELECT count(DISTINCT hash) FROM commits')).toMatchObject({
    rows: [[3]],
    coverage: { isComplete: true, gaps: [notice('common ancestor')] },
  });
});

test.skipIf(!hasPostgres)('shards from one image are summed, and a standby is not', async () => {
  const first = await startPostgres();
  onTestFinished(first.stop);
  first.psql('CREATE TABLE orders (total int)');
  const second = await first.startStandby({ isPrimary: true });
  onTestFinished(second.stop);
  first.psql('INSERT INTO orders VALUES (10)');
  second.psql('INSERT INTO orders VALUES (32)');
  const standby = await first.startStandby();
  onTestFinished(standby.stop);

  const { addOwner, whole } = await startOwners();
  for (const [name, { server }] of Object.entries({ first, second, standby, again: second })) {
    await addOwner(name, 1, await listPostgresInputs(server, ['orders']));
  }

  const sum = (owner: string) => whole('SELECT sum(total) FROM orders', { owner });
  expect(await sum('first,second')).toMatchObject({
    rows: [[42]],
    coverage: { isComplete: true, gaps: [notice('common ancestor')] },
  });
  for (const owner of ['first,standby', 'first,second,again']) {
    await expect(sum(owner)).rejects.toThrow('2 copies');
  }
});
