/** `bench logs`: twenty identifiers in a large log, beside ripgrep on the same file. */
import { spawnSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { appendFileSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { medianOf } from '../../../analysis/statistics.ts';
import { listFolder } from '../../../apps/documents/host/list-folder.ts';
import { openFolderRecords } from '../../../apps/sources/folder/folder-records.ts';
import type { TimeWindow } from '../../../protocol/sources/index.ts';
import {
  atLeast,
  atMost,
  type BenchReport,
  cpuSeconds,
  describeMachine,
  round,
  skippedGoal,
} from '../report.ts';

const identifierCount = 20;
const lineBytes = 160;
const blockLines = 1_000;
const lineEveryMs = 100;
const startMs = Date.UTC(2026, 2, 9);

const idOf = (line: number) => hash('md5', String(line)).replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');

function writeLine(line: number): string {
  const time = new Date(startMs + line * lineEveryMs).toISOString();
  const text = `${time} INFO api.orders [req-${idOf(line)}] 10.4.${line % 7}.${line % 251} "GET /orders/ord-${1e6 + line} HTTP/1.1" status: 200 len: ${line % 4_001}`;
  return `${text.padEnd(lineBytes - 1)}\n`;
}

/** The identifiers lie in a window of 5 %. With `growth`, the log then grows by that factor, for the memory figures. */
export async function runLogsBench({
  megabytes = 200,
  growth = 10,
  roundCount = 7,
} = {}): Promise<BenchReport> {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-logs-'));
  const path = join(folder, 'api.log');
  const records = openFolderRecords({ folder, onProblem: () => undefined }, ['logs']);
  try {
    const lineCount = (megabytes * 1e6) / lineBytes;
    const writeBlock = (first: number) =>
      Array.from({ length: blockLines }, (_, at) => writeLine(first + at)).join('');
    for (let first = 0; first < lineCount; first += blockLines) appendFileSync(path, writeBlock(first));
    records.divide(listFolder(folder));

    const wanted = Array.from({ length: identifierCount }, (_, at) =>
      Math.floor(lineCount * (0.5 + at / 400)),
    );
    const uuids = wanted.map(idOf);
    const orders = wanted.map((line) => `ord-${1e6 + line}`);
    const window = {
      since: startMs + 0.5 * lineCount * lineEveryMs,
      until: startMs + 0.55 * lineCount * lineEveryMs,
    };
    let foundMin = identifierCount;

    async function lookUp(identifiers: string[], within: TimeWindow = {}) {
      let peakBytes = process.memoryUsage.rss();
      const timer = setInterval(() => {
        peakBytes = Math.max(peakBytes, process.memoryUsage.rss());
      }, 50);
      const before = process.cpuUsage();
      const reply = await records.answer(
        { kind: 'lookup', identifiers, ...within },
        { deadlineAtMs: Date.now() + 600_000 },
      );
      clearInterval(timer);
      foundMin = Math.min(foundMin, reply.records.length);
      return { ms: 1_000 * cpuSeconds(before), peakMegabytes: peakBytes / 1e6 };
    }

    const firstMs = (await lookUp(uuids)).ms;
    const rounds: Record<string, number>[] = [];
    for (let count = 0; count < roundCount; count += 1)
      rounds.push({
        wholeMs: (await lookUp(uuids)).ms,
        windowMs: (await lookUp(uuids, window)).ms,
        ripgrepMs: timeRipgrep(path, uuids),
        shortMs: (await lookUp(orders)).ms,
        ripgrepShortMs: timeRipgrep(path, orders),
      });
    const times = Object.fromEntries(
      Object.keys(rounds[0]!).map((name) => [name, round(medianOf(rounds.map((one) => one[name]!)))]),
    );

    const memoryMegabytes = round((await lookUp(uuids)).peakMegabytes);
    const block = Buffer.from(writeBlock(2 * lineCount));
    for (let line = lineCount; line < growth * lineCount; line += blockLines) appendFileSync(path, block);
    const grownMemoryMegabytes = round((await lookUp(uuids)).peakMegabytes);

    const compare = (name: string, own: number, other: number, bound: number) =>
      other > 0
        ? atMost(name, round(own / other), bound)
        : skippedGoal(name, `<= ${bound}`, 'it needs ripgrep and bash');
    return {
      bench: 'logs',
      machine: describeMachine(),
      figures: { megabytes, firstMs: round(firstMs), ...times, memoryMegabytes, grownMemoryMegabytes },
      goals: [
        atLeast('identifiers found', foundMin, identifierCount),
        compare('CPU time against ripgrep, UUIDs', times.wholeMs!, times.ripgrepMs!, 1),
        compare('CPU time against ripgrep, order numbers', times.shortMs!, times.ripgrepShortMs!, 1),
        compare('CPU time against ripgrep, in the window', times.windowMs!, times.ripgrepMs!, 1),
        atMost('memory after growth', round(grownMemoryMegabytes / memoryMegabytes), 1.1),
      ],
    };
  } finally {
    await records.close();
    rmSync(folder, { recursive: true, force: true });
  }
}

/** CPU time in ms, or 0 without ripgrep. */
function timeRipgrep(path: string, identifiers: readonly string[]): number {
  const words = [
    '-c',
    'TIMEFORMAT="%U %S"; time rg -F "$@"',
    'rg',
    ...identifiers.flatMap((one) => ['-e', one]),
    path,
  ];
  const { status, stderr } = spawnSync('bash', words, { encoding: 'utf8' });
  return status === 0 ? stderr.split(' ').reduce((sum, seconds) => sum + 1_000 * Number(seconds), 0) : 0;
}
