/** `bench queries`: the 95th percentile by route over a large access log, beside DuckDB, lnav and ripgrep on the raw file. */
import { spawnSync } from 'node:child_process';
import { hash, randomBytes } from 'node:crypto';
import { appendFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { medianOf } from '../../../analysis/statistics.ts';
import { openFolderRecords } from '../../../apps/sources/folder/folder-records.ts';
import { readSqlProcessId, runSql, stopSqlProcess } from '../../../apps/sources/sql/sql-process.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { queryLimits, quoteText, type TimeWindow } from '../../../protocol/sources/index.ts';
import { atLeast, atMost, type BenchReport, cpuSeconds, describeMachine, round } from '../report.ts';

const startMs = Date.UTC(2026, 2, 9);
const lineEveryMs = 50;
const blockLines = 1_000;
const routes = ['/api/search', '/api/items/N', '/api/cart', '/api/checkout'];
const timeoutMs = 1_800_000;

export const atSources =
  "SELECT pattern(path) route, num(text, 'rt') rt, count(*) n FROM requests GROUP BY ALL";
export const merge = 'SELECT route, weighted_quantile(rt, n, 0.95) FROM parts GROUP BY route ORDER BY route';

/** The usual way to read a log in DuckDB, and a faster one that needs every line to have the same fields. */
const baselines = {
  lines: (path: string) => `SELECT regexp_replace(split_part(text, ' ', 7), '[0-9]+', 'N') route,
    quantile_disc(regexp_extract(text, 'rt=([0-9.]+)', 1)::DOUBLE, 0.95)::VARCHAR
    FROM read_csv(${quoteText(path)}, auto_detect = false, delim = '\x1f', quote = '', columns = {text: 'VARCHAR'})
    GROUP BY route ORDER BY route`,
  columns: (path: string) => `SELECT regexp_replace(split_part(column05, ' ', 2), '[0-9]+', 'N') route,
    quantile_disc(column10[4:]::DOUBLE, 0.95)::VARCHAR
    FROM read_csv(${quoteText(path)}, delim = ' ', header = false) GROUP BY route ORDER BY route`,
};

export function writeLine(line: number): string {
  const id = hash('md5', String(line));
  const below = (count: number, at: number) => Number.parseInt(id.slice(at, at + 4), 16) % count;
  const time = new Date(startMs + line * lineEveryMs).toISOString();
  const path = routes[below(4, 0)]!.replace('N', String(below(900, 4)));
  const seconds = (below(400 * (1 + below(4, 0)), 8) / 1_000).toFixed(3);
  return `192.0.2.${below(250, 12)} - cust-${below(60, 16)} [${time.slice(8, 10)}/Mar/2026:${time.slice(11, 19)} +0000] "GET ${path} HTTP/1.1" 200 ${100 + below(900, 20)} "-" "ShopApp/4.2.1" rt=${seconds} rid=${id.slice(16)}\n`;
}

/** With `growth`, the log then grows by that factor, for the memory figure. */
export async function runQueriesBench({
  megabytes = 200,
  growth = 10,
  roundCount = 3,
} = {}): Promise<BenchReport> {
  if (process.platform !== 'linux') {
    throw new AmpError('AMP-1502', 'This benchmark reads /proc, so it needs Linux.');
  }
  const home = mkdtempSync(join(tmpdir(), 'ampmesh-queries-'));
  const folder = join(home, 'logs');
  const path = join(folder, 'access.log');
  const cacheFolder = join(home, 'cache');
  mkdirSync(folder);
  const records = openFolderRecords({ folder, onProblem: () => undefined }, ['logs'], {
    cacheFolder,
    cursorKey: randomBytes(32),
  });

  let lineCount = 0;
  function append(): void {
    appendFileSync(path, Array.from({ length: blockLines }, (_, at) => writeLine(lineCount + at)).join(''));
    lineCount += blockLines;
  }

  /** The time of both processes, for the query and its merge. */
  async function query(window: TimeWindow = {}) {
    const before = { own: process.cpuUsage(), worker: readWorker().seconds };
    const request = { kind: 'query', sql: atSources, machine: 'web1', source: 'logs', timeoutMs } as const;
    const reply = await records.operate({ ...request, ...window, bytesMax: queryLimits.partBytesMax });
    if (!('result' in reply) || reply.result === undefined) throw new Error(JSON.stringify(reply));
    const json = Buffer.from(JSON.stringify({ sql: merge, tables: { parts: [reply.result] } }));
    const { rows } = JSON.parse(String(await runSql('merge', { json }, { timeoutMs })));
    return { rows, seconds: cpuSeconds(before.own) + readWorker().seconds - before.worker };
  }

  try {
    do append();
    while (statSync(path).size < megabytes * 1e6);
    const spanMs = lineCount * lineEveryMs;
    const window = { since: startMs + 0.5 * spanMs, until: startMs + 0.55 * spanMs };

    const firstWindowSeconds = (await query(window)).seconds;
    await stopSqlProcess();
    rmSync(cacheFolder, { recursive: true });
    const firstSeconds = (await query()).seconds;

    const rounds: Record<string, number>[] = [];
    let equalCount = 0;
    for (let count = 0; count < roundCount; count += 1) {
      append();
      const own = await query();
      const central = await timeDuckDb(baselines.columns(path));
      if (JSON.stringify(own.rows) === JSON.stringify(central.rows)) equalCount += 1;
      rounds.push({
        appendedSeconds: own.seconds,
        windowSeconds: (await query(window)).seconds,
        duckDbColumnsSeconds: central.seconds,
        duckDbLinesSeconds: (await timeDuckDb(baselines.lines(path))).seconds,
      });
    }
    const times = Object.fromEntries(
      Object.keys(rounds[0]!).map((name) => [name, round(medianOf(rounds.map((round) => round[name]!)))]),
    );
    const others = timeOtherTools(path, home);

    const whole = readFileSync(path);
    for (let count = 1; count < growth; count += 1) appendFileSync(path, whole);
    const grownSeconds = round((await query()).seconds);
    const baseline = Math.min(times.duckDbColumnsSeconds!, times.duckDbLinesSeconds!);
    return {
      bench: 'queries',
      machine: describeMachine(),
      figures: {
        megabytes,
        firstSeconds: round(firstSeconds),
        firstWindowSeconds: round(firstWindowSeconds),
        ...times,
        ...others,
        grownSeconds,
      },
      goals: [
        atLeast('results equal to those of DuckDB', equalCount, roundCount),
        atMost('CPU time against DuckDB, at first', round(firstSeconds / baseline), 3),
        atMost('CPU time against DuckDB, after an append', round(times.appendedSeconds! / baseline), 1),
        atMost('CPU time against DuckDB, in a window of 5 %', round(times.windowSeconds! / baseline), 0.5),
        atMost('peak MB of the SQL process after growth', round(readWorker().peakMegabytes), 600),
      ],
    };
  } finally {
    await Promise.all([records.close(), stopSqlProcess()]);
    rmSync(home, { recursive: true, force: true });
  }
}

/** @see proc_pid_stat(5), whose times are in hundredths of a second */
function readWorker() {
  const pid = readSqlProcessId();
  if (pid === undefined) return { seconds: 0, peakMegabytes: 0 };
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ').at(-1)!.split(' ');
  const peakKibibytes = Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))![1]);
  return {
    seconds: (Number(fields[11]) + Number(fields[12])) / 100,
    peakMegabytes: (peakKibibytes * 1_024) / 1e6,
  };
}

async function timeDuckDb(sql: string) {
  const { DuckDBInstance } = await import('@duckdb/node-api');
  const before = process.cpuUsage();
  const instance = await DuckDBInstance.create(':memory:', { threads: '1' });
  const db = await instance.connect();
  const rows = (await db.runAndReadAll(sql)).getRows();
  db.closeSync();
  instance.closeSync();
  return { rows, seconds: cpuSeconds(before) };
}

/** Both only count, which is less work than a percentile. A tool that is not installed has no figure. */
function timeOtherTools(path: string, home: string): Record<string, number> {
  const commands = {
    ripgrepCountSeconds: ['rg', '-c', '/api/cart', path],
    lnavCountSeconds: ['lnav', '-n', '-c', ';SELECT count(*) FROM access_log', path],
  };
  const times = Object.entries(commands).flatMap(([name, words]) => {
    const init = { encoding: 'utf8', env: { ...process.env, HOME: home } } as const;
    const { status, stderr } = spawnSync(
      'bash',
      ['-c', 'TIMEFORMAT="%U %S"; time "$@" 2>&1 </dev/null', '-', ...words],
      init,
    );
    return status === 0
      ? [[name, round(stderr.split(' ').reduce((sum, part) => sum + Number(part), 0))]]
      : [];
  });
  return Object.fromEntries(times);
}
