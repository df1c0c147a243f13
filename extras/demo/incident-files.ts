/** The invented notes, log, inventory and repository of `ampmesh demo incident`. */
import { execFileSync } from 'node:child_process';
import { appendFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { devNull } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { AmpError } from '../../protocol/errors.ts';

const pastLineCount = 2_000;
const lineEveryMs = 500;

export function writeNotes(folder: string): void {
  mkdirSync(folder, { recursive: true });
  writeFileSync(
    join(folder, 'tuesday.md'),
    'Checkout keeps failing for large baskets, last for order ord-58213.\n',
  );
  writeFileSync(join(folder, 'monday.md'), 'The parcel of order ord-57102 went to the wrong address.\n');
}

/** The log grows until the returned function is called. */
export function startLog(folder: string): () => void {
  mkdirSync(folder, { recursive: true });
  let order = 57_000;

  function writeLine(atMs: number): void {
    order += 1;
    const message =
      order === 58_213
        ? `ERROR ord-${order} got no prices from 10.4.0.17 within 30 s`
        : `INFO ord-${order} got its prices from 10.4.0.${17 + (order % 3)} in ${20 + (order % 37)} ms`;
    appendFileSync(join(folder, 'shop.log'), `${new Date(atMs).toISOString()} ${message}\n`);
  }

  for (let left = pastLineCount; left > 0; left -= 1) writeLine(Date.now() - left * lineEveryMs);
  const timer = setInterval(() => writeLine(Date.now()), lineEveryMs);
  return () => clearInterval(timer);
}

export function writeInventory(folder: string): void {
  mkdirSync(folder, { recursive: true });
  const db = new DatabaseSync(join(folder, 'hosts.sqlite'));
  db.exec(`CREATE TABLE hosts (name, address, switch);
    INSERT INTO hosts VALUES ('kestrel', '10.4.0.17', 'sw-7'), ('wren', '10.4.0.18', 'sw-2'), ('heron', '10.4.0.19', 'sw-3')`);
  db.close();
}

/** @throws AmpError AMP-1502 without git */
export function writeRepository(folder: string): void {
  mkdirSync(folder, { recursive: true });
  // Fixed dates and settings give the commits the same hashes everywhere.
  const date = '2026-03-10T07:00:00Z';
  const env = {
    PATH: process.env.PATH,
    GIT_CONFIG_GLOBAL: devNull,
    GIT_CONFIG_NOSYSTEM: '1',
    GIT_AUTHOR_DATE: date,
    GIT_COMMITTER_DATE: date,
  };
  const author = ['-c', 'user.name=Dana', '-c', 'user.email=dana@example.com'];
  const git = (...words: string[]) =>
    execFileSync('git', [...author, ...words], { cwd: folder, env, stdio: 'pipe' });

  function commit(message: string, mtu: number): void {
    writeFileSync(join(folder, 'uplink.conf'), `mtu ${mtu}\n`);
    git('add', '.');
    git('commit', '-m', message);
  }

  try {
    git('init');
  } catch (cause) {
    throw new AmpError('AMP-1502', 'This demo shares a repository, so it needs git.', {}, cause);
  }
  commit('Add the settings of the uplink', 9_000);
  commit('Lower the MTU of sw-7 from 9000 to 1400', 1_400);
}
