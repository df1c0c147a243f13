/** The CPU time of a follower's poll over many logs, against one `stat` of each. */
import { appendFileSync, mkdtempSync, realpathSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { openFolderRecords } from '../../../apps/sources/folder/folder-records.ts';
import { AmpError } from '../../../protocol/errors.ts';
import type { OperationReply } from '../../../protocol/sources/index.ts';
import { atMost, type BenchReport, describeMachine } from '../report.ts';

const roundCount = 5;
const toLine = (log: number, at: number) =>
  `${new Date(Date.UTC(2026, 2, 9, 0, log, at)).toISOString()} INFO job-${log} step ${at}\n`;

/** The median, of all threads. */
async function measureMs(work: () => unknown): Promise<number> {
  const times = await Array.fromAsync({ length: roundCount }, async () => {
    const before = process.cpuUsage();
    await work();
    const { user, system } = process.cpuUsage(before);
    return Math.max(1, Math.round((user + system) / 1_000));
  });
  return times.sort((a, b) => a - b)[Math.floor(roundCount / 2)]!;
}

export async function runFollowingBench({ logCount = 20_000 }): Promise<BenchReport> {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), 'ampmesh-following-')));
  const paths = Array.from({ length: logCount }, (_, log) => join(folder, `job-${log}.log`));
  const share = openFolderRecords({ folder, onProblem: () => undefined }, ['logs']);
  let cursor: string | undefined;

  async function poll(expectedCount: number): Promise<void> {
    const reply = (await share.operate({
      kind: 'follow',
      cursor,
      timeoutMs: 240_000,
    })) as OperationReply<'follow'>;
    if (reply.records.length !== expectedCount)
      throw new AmpError('AMP-1502', `A poll had ${reply.records.length} lines.`);
    cursor = reply.cursor;
  }

  try {
    for (const [log, path] of paths.entries())
      writeFileSync(path, Array.from({ length: 10 }, (_, at) => toLine(log, at)).join(''));
    await poll(0);

    const idleMs = await measureMs(() => poll(0));
    const statMs = await measureMs(() => paths.every((path) => statSync(path)));
    const oneChangedMs = await measureMs(() => {
      appendFileSync(paths[0]!, toLine(0, 30));
      return poll(1);
    });
    return {
      bench: 'following',
      machine: describeMachine(),
      figures: { logCount, statMs, idleMs, oneChangedMs, cursorBytes: cursor!.length },
      goals: [atMost('An idle poll against a stat of each log', Number((idleMs / statMs).toFixed(2)), 3)],
    };
  } finally {
    await share.close();
    rmSync(folder, { recursive: true });
  }
}
