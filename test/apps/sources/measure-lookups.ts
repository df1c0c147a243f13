/** Prints the CPU time of lookups in large databases and in a large repository. Run it with node, on Linux. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { setTimeout as sleep } from 'node:timers/promises';
import { listFolder } from '../../../apps/documents/host/list-folder.ts';
import { openFolderRecords } from '../../../apps/sources/folder/folder-records.ts';
import type { Inclusion } from '../../../apps/sources/folder/inclusions.ts';
import { openPostgresShare } from '../../../apps/sources/kinds/postgres/postgres-share.ts';
import { type Exit, openExit } from '../../../apps/sources/serve/open-exit.ts';
import { startPostgres } from './postgres-server.ts';

const commitCount = 50_000;
const tickMs = 10;
const root = mkdtempSync(join(tmpdir(), 'ampmesh-lookups-'));
const postgres = await startPostgres();

/** Of this process and the server, with their finished children. */
function readCpuMs(): number {
  const ticks = [process.pid, postgres.pid].flatMap((pid) =>
    readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]!.split(' ').slice(11, 15),
  );
  return ticks.reduce((sum, tick) => sum + tickMs * Number(tick), 0);
}

async function measure(name: string, count: number, run: (key: string) => unknown): Promise<void> {
  const before = readCpuMs();
  for (let at = 0; at < count; at += 1) await run(`key-${1_000_000 + 100 * count + at}`);
  console.log(`${name}: ${Math.round((readCpuMs() - before) / count)} ms`);
}

async function measureShare(
  name: string,
  count: number,
  exit: Pick<Exit, 'records' | 'close'>,
): Promise<void> {
  async function lookUp(key: string): Promise<void> {
    const reply = await exit.records(
      { kind: 'lookup', identifiers: [key] },
      { deadlineAtMs: Date.now() + 600_000 },
    );
    if (reply.records.length === 0) throw new Error(`${name} lacks ${key}: ${reply.notices}`);
  }
  await measure(`${name}, first lookup`, 1, lookUp);
  await measure(`${name}, later lookups`, count, lookUp);
  await exit.close();
}

function openFolder(folder: string, inclusion: Inclusion) {
  const records = openFolderRecords({ folder, onProblem: console.error }, [inclusion]);
  records.divide(listFolder(folder));
  return { records: records.answer, close: records.close };
}

async function measureRepository(): Promise<void> {
  const cwd = mkdtempSync(join(root, 'git'));
  const git = (words: string[], input = '') => execFileSync('git', words, { cwd, input, stdio: 'pipe' });
  const toCommit = (_: unknown, at: number) =>
    `commit refs/heads/main\ncommitter A <a@example.com> ${1e9 + at} +0000\ndata <<E\nStep ${at}\nE\n` +
    `M 644 inline ${at % 19}/${at % 23}.conf\ndata <<E\n${'an unchanged line\n'.repeat(50)}route key-${1_000_000 + at}\nE\n`;
  git(['init', '-b', 'main']);
  git(['fast-import'], Array.from({ length: commitCount }, toCommit).join(''));
  git(['reset', '--hard']);

  await measure('git log -p -i -G, and --grep', 1, (key) =>
    [`-G${key}`, `--grep=${key}`].map((option) => git(['log', '-p', '-i', option])),
  );
  await measureShare(`${commitCount} commits`, 3, openFolder(cwd, 'history'));
}

async function measureDatabases(rowCount: number): Promise<void> {
  const table = `orders_${rowCount}`;
  const sql = `CREATE TABLE ${table} AS WITH RECURSIVE n(id) AS (SELECT 1 UNION ALL SELECT id + 1 FROM n WHERE id < ${rowCount})
    SELECT id, 'key-' || (1000000 + id) AS ref FROM n; CREATE UNIQUE INDEX ${table}_ref ON ${table} (ref)`;
  const folder = mkdtempSync(join(root, 'sqlite'));
  const db = new DatabaseSync(join(folder, 'shop.db'));
  db.exec(sql);
  db.close();
  await measureShare(`SQLite, ${rowCount} rows`, 20, openFolder(folder, 'databases'));

  const [builder] = postgres.psql(
    `${sql.replace('TABLE', 'UNLOGGED TABLE')}; ALTER TABLE ${table} SET (autovacuum_enabled = off); ANALYZE ${table}; SELECT pg_backend_pid()`,
  );
  // The server's process outlives psql. Its whole CPU time would be added to the lookup during which it ends.
  while (existsSync(`/proc/${builder}`)) await sleep(tickMs);
  const share = openPostgresShare(
    { server: postgres.server, tables: [table], allowsQueries: false },
    () => undefined,
  );
  await measureShare(`PostgreSQL, ${rowCount} rows`, 20, openExit(share, { cursorKey: Buffer.alloc(32) }));
}

// The readers' threads do not keep a process alive.
const keepAlive = setInterval(() => undefined, 60_000);
try {
  await measureRepository();
  for (const rowCount of [1e4, 1e7]) await measureDatabases(rowCount);
} finally {
  clearInterval(keepAlive);
  postgres.stop();
  rmSync(root, { recursive: true });
}
