/** A median over 50 million lines on two real nodes. It needs Linux, and 4 GB of disk. */
import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { readSqlProcessId } from '../../../../apps/sources/sql/sql-process.ts';
import { queryLimits } from '../../../../protocol/sources/index.ts';
import { makeFolder } from '../local-share.ts';
import { countSent, startOwners } from './one-database.ts';

const blockLines = 100_000;
/** The owners' own medians differ from each other, and from the whole one. */
const owners = [
  { name: 'web1', lineCount: 35_000_000, sizeMax: 20_011 },
  { name: 'web2', lineCount: 15_000_000, sizeMax: 60_013 },
];
const lineCount = 50_000_000;
/** A first reading may outlast the timeout. The next query continues from the cache. */
const queriesMax = 6;

/** Adds each size to `histogram`. */
function writeLog(path: string, owner: (typeof owners)[number], histogram: Uint32Array): void {
  for (let first = 0; first < owner.lineCount; first += blockLines) {
    const sizes = Array.from({ length: blockLines }, (_, at) => ((first + at) * 7_919) % owner.sizeMax);
    for (const size of sizes) histogram[size]! += 1;
    const start = '192.0.2.1 - - [09/Mar/2026:08:00:00 +0000] "GET / HTTP/1.1" 200 ';
    appendFileSync(path, `${start}${sizes.join(`\n${start}`)}\n`);
  }
}

function findRank(histogram: Uint32Array, rank: number): number {
  let below = 0;
  return histogram.findIndex((count) => {
    below += count;
    return below >= rank;
  });
}

function readPeakBytes(): number {
  const path = `/proc/${readSqlProcessId()}/status`;
  const status = existsSync(path) ? readFileSync(path, 'utf8') : '';
  return 1_024 * Number(/VmHWM:\s*(\d+)/.exec(status)?.[1] ?? 0);
}

test('a median over 50 million lines is exact, and the SQL process stays under 1 GB', async () => {
  const histogram = new Uint32Array(2 ** 16);
  const folder = makeFolder();
  for (const owner of owners) writeLog(join(folder, owner.name), owner, histogram);

  const { addOwner, whole } = await startOwners();
  for (const [at, { name }] of owners.entries()) {
    const log = {
      kind: 'log',
      file: 'access.log',
      path: join(folder, name),
      modifiedAtMs: Date.now(),
    } as const;
    await addOwner(name, at + 1, [log], join(folder, `${name}-cache`));
  }

  const peaks: number[] = [];
  const sampler = setInterval(() => peaks.push(readPeakBytes()), 1_000);
  onTestFinished(() => clearInterval(sampler));

  const query = () =>
    whole('SELECT count(*), median(bytes) FROM requests', { timeoutMs: queryLimits.timeoutMsMax });
  let result = await query();
  for (let count = 1; count < queriesMax && !result.coverage.isComplete; count += 1) {
    console.log('Incomplete:', result.coverage.gaps);
    result = await query();
  }

  const peakBytes = Math.max(...peaks, readPeakBytes());
  console.log({ rows: result.rows, sentRows: countSent(result), peakBytes });
  const median = (findRank(histogram, lineCount / 2) + findRank(histogram, lineCount / 2 + 1)) / 2;
  expect(result).toMatchObject({ rows: [[lineCount, median]], coverage: { isComplete: true } });
  expect(peakBytes).toBeGreaterThan(0);
  expect(peakBytes).toBeLessThan(1e9);
}, 3_600_000);
