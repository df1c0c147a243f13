import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { expect, onTestFinished, test } from 'vitest';
import { copyOpenDatabase } from './copy-open-database.ts';

/** Each transaction gives all rows, which lie on many pages, the same new number. */
const writer = `
  const database = new (require('node:sqlite').DatabaseSync)(process.argv[1]);
  database.exec('PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = WAL; PRAGMA wal_autocheckpoint = 200');
  database.exec('CREATE TABLE rows (round, filler)');
  for (let row = 0; row < 20; row++) database.exec('INSERT INTO rows VALUES (0, randomblob(3000))');
  console.log('ready');
  setInterval(() => database.exec('UPDATE rows SET round = round + 1'), 1);`;

test('each copy of a locked database that is being written holds one committed state', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-copy-'));
  const file = join(folder, 'agent.db');
  const child = spawn(process.execPath, ['-e', writer, file], { stdio: ['ignore', 'pipe', 'inherit'] });
  onTestFinished(async () => {
    child.kill();
    await once(child, 'exit');
    rmSync(folder, { recursive: true });
  });
  await once(child.stdout, 'data');

  // The log starts again every ten rounds.
  for (let latest = 0; latest < 100;) {
    await copyOpenDatabase(file, join(folder, 'copy'));
    using copy = new DatabaseSync(join(folder, 'copy'));
    const rounds = copy.prepare('SELECT round, count(*) AS count FROM rows GROUP BY round').all();

    expect(rounds).toMatchObject([{ count: 20 }]);
    expect(rounds[0]!.round).toBeGreaterThanOrEqual(latest);
    latest = Number(rounds[0]!.round);
  }
});
