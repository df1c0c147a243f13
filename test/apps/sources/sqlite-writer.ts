/** An application's side of `sqlite.system.test.ts`: writes, closes and reopens a database until its parent says stop. */
import { DatabaseSync } from 'node:sqlite';
import { setTimeout as sleep } from 'node:timers/promises';

const [path, mode] = process.argv.slice(2);
const nobody = 65_534;
if (process.getuid?.() === 0) {
  process.setgid!(nobody);
  process.setuid!(nobody);
}

const report = { writes: 0, openings: 0, failures: [] as string[] };
let isStopped = false;
process.once('message', () => {
  isStopped = true;
});

while (!isStopped && process.connected) {
  // The default of Python, Django and Rails
  const db = new DatabaseSync(path!, { timeout: 5_000 });
  try {
    db.exec(`PRAGMA journal_mode = ${mode}; PRAGMA synchronous = OFF`);
    db.exec(
      "CREATE TABLE IF NOT EXISTS orders AS SELECT 'ord-70001' AS ref; CREATE TABLE IF NOT EXISTS events (id PRIMARY KEY, n) WITHOUT ROWID",
    );
    for (let left = report.openings % 4; left >= 0; left -= 1) {
      db.prepare('REPLACE INTO events VALUES (?, ?)').run(report.writes % 600, report.writes);
      report.writes += 1;
      await sleep(10);
    }
  } catch (error) {
    report.failures.push(String(error));
  }
  db.close();
  if (report.openings === 0) process.send!('ready');
  report.openings += 1;
  await sleep(5 * (report.openings % 7));
}
process.send!(report, () => process.disconnect?.());
