/** An application behind Debian's nginx and in front of PostgreSQL, with faults and the webhooks that end them. All on loopback. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import { join } from 'node:path';
import pg from 'pg';
import { onTestFinished } from 'vitest';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { startPostgres } from '../../apps/sources/postgres-server.ts';
import { reservePort } from '../../harness/reserve-port.ts';

export const nginxPath = '/usr/sbin/nginx';

/** Each home gets its own nginx, and the folder `logs`. */
export async function startNginxShop(homes: readonly string[]) {
  const postgres = await startPostgres();
  onTestFinished(postgres.stop);
  postgres.psql(`CREATE TABLE stock AS SELECT 7 AS count;
    CREATE VIEW blocked_sessions AS SELECT pid FROM pg_locks WHERE NOT granted`);
  const { url, password } = postgres.server;
  const connectionString = Object.assign(new URL(url), { password }).href;
  const pool = new pg.Pool({ connectionString, lock_timeout: 1_000 });
  onTestFinished(() => pool.end());

  const spool = join(homes[0]!, 'spool');
  const app = { column: 'count', isOdd: false };
  function log(file: string, text: string): void {
    for (const home of homes) {
      appendFileSync(join(home, 'logs', file), `${new Date().toISOString()} ${text}\n`);
    }
  }
  function release(column: string, line: string): void {
    app.column = column;
    log('deploy.log', line);
  }

  const appUrl = await listen(async (_, response) => {
    try {
      if (app.isOdd) throw new Error('the tax service sent an odd reply');
      await pool.query(`SELECT ${app.column} AS n FROM stock`);
      writeFileSync(spool, 'order');
      response.end();
    } catch (error) {
      log('app.log', `ERROR ${error}`);
      response.writeHead(fieldsOf(error).code === '55P03' ? 503 : 500).end();
    }
  });

  const remedies: Record<string, () => unknown> = {
    'roll-back': () => release('count', 'rolled back to v41'),
    'roll-forward': () => release('amount', 'deployed v42'),
    'free-disk': () => rmSync(spool),
    'end-blockers': () =>
      postgres.psql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE wait_event = 'PgSleep'"),
  };
  /** By idempotency key. */
  const actions = new Map<unknown, string>();
  const opsUrl = await listen(({ url: path = '', headers: { 'idempotency-key': key } }, response) => {
    if (!actions.has(key)) remedies[path.slice(1)]?.();
    actions.set(key, path.slice(1));
    response.end();
  });

  const fronts = await Promise.all(homes.map((home) => startNginx(home, appUrl)));
  const visit = () =>
    Promise.all(fronts.map((front) => fetch(`${front}/cart`).then(({ status }) => status, String)));
  const customers = setInterval(visit, 330);
  onTestFinished(() => clearInterval(customers));
  release('count', 'started v41');
  log('app.log', 'INFO listening');

  /** By the remedy that ends each. */
  const faults = {
    'roll-back': remedies['roll-forward']!,
    'end-blockers'() {
      const words = [connectionString, '-c', 'BEGIN; LOCK stock; SELECT pg_sleep(900)'];
      const blocker = spawn('psql', words, { stdio: 'ignore' });
      onTestFinished(() => void blocker.kill());
    },
    'free-disk'() {
      rmSync(spool);
      symlinkSync('/dev/full', spool);
    },
    unknown() {
      app.isOdd = true;
    },
  };
  return { postgres, opsUrl, faults, visit, listActions: () => [...actions.values()] };
}

async function listen(listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${fieldsOf(server.address()).port}`;
}

async function startNginx(home: string, upstream: string): Promise<string> {
  const { port } = await reservePort();
  mkdirSync(join(home, 'logs'));
  writeFileSync(
    join(home, 'nginx.conf'),
    `daemon off; master_process off; pid nginx.pid; error_log logs/error.log; events {}
    http { access_log logs/access.log; server { listen 127.0.0.1:${port}; location / { proxy_pass ${upstream}; } } }`,
  );

  const nginx = spawn(nginxPath, ['-p', home, '-c', 'nginx.conf'], { stdio: 'inherit' });
  onTestFinished(() => void nginx.kill());
  return `http://127.0.0.1:${port}`;
}
