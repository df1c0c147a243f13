/** A PostgreSQL server of Debian's package, in a temporary folder and on loopback. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, existsSync, globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { openPostgresShare } from '../../../apps/sources/kinds/postgres/postgres-share.ts';
import type { Server } from '../../../apps/sources/kinds/postgres/session.ts';
import { findFreePorts } from '../../../node/local/free-ports.ts';

const [initdb] = globSync('/usr/lib/postgresql/*/bin/initdb');
const pgBouncer = '/usr/sbin/pgbouncer';
/** The server refuses to run as root. */
const user = process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : {};

export const hasPostgres = initdb !== undefined;
export const hasPgBouncer = existsSync(pgBouncer);

export async function startPostgres() {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-pg-'));
  const [port] = await findFreePorts(1);
  const password = 'Made/Up 7@Value';
  const run = (program: string, ...words: string[]) =>
    execFileSync(join(dirname(initdb!), program), words, {
      ...user,
      cwd: folder,
      env: {},
      encoding: 'utf8',
      stdio: 'pipe',
    });
  const psql = (sql: string, at: { port?: number | undefined; database?: string } = {}) =>
    run(
      'psql',
      '-XAtq',
      '-h',
      folder,
      '-p',
      `${at.port ?? port}`,
      '-U',
      'app',
      at.database ?? 'postgres',
      '-c',
      sql,
    )
      .split('\n')
      .filter(Boolean);

  chmodSync(folder, 0o777);
  run(
    'initdb',
    '-N',
    '-D',
    'data',
    '-U',
    'app',
    '-E',
    'UTF8',
    '--auth-local=trust',
    '--auth-host=scram-sha-256',
  );
  const request =
    'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test -addext subjectAltName=IP:127.0.0.1';
  execFileSync('openssl', `${request} -keyout server.key -out server.crt`.split(' '), {
    ...user,
    cwd: join(folder, 'data'),
    stdio: 'pipe',
  });
  run(
    'pg_ctl',
    'start',
    '-D',
    'data',
    '-l',
    'log',
    '-o',
    `-F -c ssl=on -h 127.0.0.1 -p ${port} -k ${folder} -c log_statement=all -c timezone=Asia/Tokyo`,
  );
  psql(`ALTER ROLE app PASSWORD '${password}'`);

  /** It has no TLS. With `isPrimary`, it is a server of its own that began as a copy. */
  async function startStandby({ isPrimary = false } = {}) {
    const data = isPrimary ? 'shard' : 'standby';
    const [own] = await findFreePorts(1);
    run(
      'pg_basebackup',
      isPrimary ? '-N' : '-NR',
      '-c',
      'fast',
      '-D',
      data,
      '-h',
      folder,
      '-p',
      `${port}`,
      '-U',
      'app',
    );
    run('pg_ctl', 'start', '-D', data, '-l', `${data}.log`, '-o', `-F -h 127.0.0.1 -p ${own} -k ${folder}`);
    return {
      server: { url: `postgres://app@127.0.0.1:${own}/postgres`, password },
      psql: (sql: string) => psql(sql, { port: own }),
      stop: () => void run('pg_ctl', 'stop', '-D', data, '-m', 'immediate'),
    };
  }

  /** PgBouncer, which lends its one connection for each transaction. It may not listen yet. */
  async function startPooler() {
    const [own] = await findFreePorts(1);
    const settings = [
      '[databases]',
      `postgres = host=${folder} port=${port} user=app pool_size=1 pool_mode=transaction`,
      '[pgbouncer]',
      'listen_addr = 127.0.0.1',
      `listen_port = ${own}`,
      'unix_socket_dir =',
      'auth_type = any',
    ];
    writeFileSync(join(folder, 'pooler.ini'), `${settings.join('\n')}\n`, { mode: 0o644 });
    const child = spawn(pgBouncer, ['pooler.ini'], { ...user, cwd: folder, stdio: 'ignore' });
    const exited = once(child, 'exit');
    return {
      server: { url: `postgres://app@127.0.0.1:${own}/postgres`, password },
      async stop(): Promise<void> {
        child.kill('SIGKILL');
        await exited;
      },
    };
  }

  return {
    startPooler,
    startStandby,
    server: { url: `postgres://app@127.0.0.1:${port}/postgres`, password },
    pid: Number.parseInt(readFileSync(join(folder, 'data/postmaster.pid'), 'utf8'), 10),
    certificatePath: join(folder, 'data/server.crt'),
    psql,
    readLog: () => readFileSync(join(folder, 'log'), 'utf8'),
    stop(): void {
      run('pg_ctl', 'stop', '-D', 'data', '-m', 'immediate');
      rmSync(folder, { recursive: true });
    },
  };
}

export async function listPostgresInputs(server: Server, tables: string[]) {
  const share = openPostgresShare({ server, tables, allowsQueries: true }, () => undefined);
  const { inputs } = await share.listInputs({ kind: 'describe' }, { deadlineAtMs: Date.now() + 60_000 });
  return [...inputs];
}
