/** Prints the CPU time of commands and first queries beside that of release 0.8.0, both built as published. It needs Linux. */
import { execFileSync } from 'node:child_process';
import { globSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { medianOf } from '../../analysis/statistics.ts';
import { openPostgresShare } from '../../apps/sources/kinds/postgres/postgres-share.ts';
import { openExit } from '../../apps/sources/serve/open-exit.ts';
import { askExit, makeFolder } from '../../test/apps/sources/local-share.ts';
import { startPostgres } from '../../test/apps/sources/postgres-server.ts';
import { ownPortFlags, ServiceMachine } from '../../test/harness/service-machine.ts';
import { unpackRelease } from '../../test/package/unpack-release.ts';
import { atSources, merge, writeLine } from '../bench/sources/queries.ts';

const timeoutMs = 1_800_000;
const writeLog = (count: number) => Array.from({ length: count }, (_, at) => writeLine(at)).join('');

/** Own time, and that of ended children. @see proc_pid_stat(5) */
function readMs(pid: number | string) {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ').at(-1)!.split(' ').map(Number);
  return { own: 10 * (fields[11]! + fields[12]!), ended: 10 * (fields[13]! + fields[14]!) };
}

function readTreeMs(pid: number | string): number {
  const { own, ended } = readMs(pid);
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').match(/\d+/g) ?? [];
  return [...children].reduce((sum, child) => sum + readTreeMs(child), own + ended);
}

async function startService(root: string, large: string) {
  const built = makeFolder();
  symlinkSync(resolve('node_modules'), join(built, 'node_modules'));
  const program = 'import(process.argv[1]).then(({ buildCommand }) => buildCommand(process.argv[2], true))';
  execFileSync(process.execPath, ['-e', program, join(root, 'scripts/build-command.ts'), built]);

  const machine = new ServiceMachine(
    makeFolder({ 'logs/small.log': writeLog(2_000), 'logs/large.log': large }),
  );
  machine.command = join(built, 'cli/ampmesh.js');
  onTestFinished(async () => void (await machine.try('down')));
  // The node keeps its host's name, because 0.8.0 names root's shares after the host, and later releases after the node.
  await machine.run('up', ...(await ownPortFlags()));
  await machine.run('add', 'logs');
  await machine.untilOutput(/2000/, 'query', 'SELECT count(*) FROM requests', '--path', 'small.log');
  const { pid } = (await machine.status()).service!;

  return async (words: readonly string[], isFirst = false) => {
    if (isFirst) for (const path of globSync(join(machine.home, '.ampmesh/**/query-cache/*'))) rmSync(path);
    const before = { command: readMs('self').ended, service: readTreeMs(pid) };
    const out = await machine.run(...words, '--timeout', '4m');
    return { out, command: readMs('self').ended - before.command, service: readTreeMs(pid) - before.service };
  };
}

type Measure = Awaited<ReturnType<typeof startService>>;

/** The two sides take turns, and the first round only warms up. */
async function compare(name: string, roundCount: number, sides: readonly (() => ReturnType<Measure>)[]) {
  const runs = sides.map((): Awaited<ReturnType<Measure>>[] => []);
  for (let round = 0; round <= roundCount; round += 1) {
    for (const [at, run] of sides.entries()) runs[at]!.push(await run());
  }
  for (const { out } of runs.flat()) expect(out, name).toBe(runs[0]![0]!.out);
  const median = (part: 'command' | 'service') =>
    runs.map((own) => medianOf(own.slice(1).map((run) => run[part])));
  console.log(
    `${name}: command ${median('command').join(' / ')} ms, service ${median('service').join(' / ')} ms`,
  );
}

test(
  'commands and first queries give the results of 0.8.0',
  async () => {
    const large = writeLog(200_000);
    const release = join(makeFolder(), 'release');
    unpackRelease('0.8.0', release);
    const now = await startService(resolve(), large);
    const old = await startService(release, large);
    const both = (words: string[], isFirst = false) => [now, old].map((run) => () => run(words, isFirst));
    const onLarge = ['query', '--path', 'large.log', '--csv'];

    await compare('query', 5, both(['query', 'SELECT count(*) FROM requests', '--path', 'small.log']));
    await compare('grep', 5, both(['search', '--grep', 'cust-7 ', '--path', 'small.log']));
    await compare(
      'first count',
      3,
      both([...onLarge, 'SELECT status, count(*), sum(bytes) FROM requests GROUP BY 1'], true),
    );
    await compare(
      'first filter',
      3,
      both([...onLarge, 'SELECT line, text FROM lines', '--contains', large.slice(-17, -1)], true),
    );

    const whole =
      "SELECT pattern(path) route, quantile_disc(num(text, 'rt'), 0.95) p95 FROM requests GROUP BY 1 ORDER BY 1";
    const pair = [...onLarge, atSources, '--merge', `FROM (${merge}) t(route, p95)`];
    await compare('whole, pair, old pair', 5, [() => now([...onLarge, '--whole', whole]), ...both(pair)]);

    const readRows = async (...words: string[]) =>
      JSON.parse((await now(['query', '--json', '--path', 'large.log', ...words])).out).rows;
    const [[, , part]] = await readRows('--whole', '--explain', whole);
    for (const sql of [part, atSources]) {
      console.log(
        JSON.stringify((await readRows(sql)).map((row: unknown[]) => row.slice(2).map(String))).length,
        'bytes:',
        sql,
      );
    }
  },
  timeoutMs,
);

test(
  'an indexed lookup finds its row among 10,000 and among ten million',
  async () => {
    const { server, psql, pid, stop } = await startPostgres();
    onTestFinished(stop);
    const sizes = { few: 10_000, many: 10_000_000 };
    for (const [table, count] of Object.entries(sizes)) {
      psql(`CREATE UNLOGGED TABLE ${table} WITH (autovacuum_enabled = false) AS SELECT id, 'Item' || id % 70 AS n FROM (SELECT generate_series(1, ${count}) id) ids;
      ALTER TABLE ${table} ADD PRIMARY KEY (id); ANALYZE ${table}`);
    }
    const share = openPostgresShare(
      { server, tables: Object.keys(sizes), allowsQueries: true },
      () => undefined,
    );
    const { query } = askExit(openExit(share, { cursorKey: Buffer.alloc(32) }));

    const lookUp = (table: string) => async () => {
      const before = { reader: readTreeMs(process.pid), server: readTreeMs(pid) };
      const { rows } = await query(`SELECT n FROM ${table} WHERE id = 77`);
      expect(rows).toEqual(['Item7']);
      return {
        out: '',
        command: readTreeMs(process.pid) - before.reader,
        service: readTreeMs(pid) - before.server,
      };
    };
    await compare('many, few', 7, [lookUp('many'), lookUp('few')]);
  },
  timeoutMs,
);
