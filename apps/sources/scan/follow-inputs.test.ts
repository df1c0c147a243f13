/** A follower gets each line once, or is told of the gap. Only the cursor and the key pass from one read to the next. */
import {
  appendFileSync,
  copyFileSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { expect, onTestFinished, test } from 'vitest';
import type { LineFilter } from '../../../protocol/sources/index.ts';
import type { Input } from '../kinds/index.ts';
import { followInputs } from './follow-inputs.ts';
import { scanInputs } from './scan-inputs.ts';

const lineOf = (at: number) => `${new Date(Date.UTC(2026, 2, 9) + 1_000 * at).toISOString()} event ${at}`;
const linesOf = (from: number, to: number) => Array.from({ length: to - from }, (_, at) => lineOf(from + at));
const textOf = (from: number, to: number) => `${linesOf(from, to).join('\n')}\n`;

function openFollower(filter: LineFilter = {}) {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-follow-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const listFiles = () =>
    readdirSync(folder).map(
      (file): Input => ({ kind: 'log', file, path: join(folder, file), modifiedAtMs: Date.now() }),
    );
  let cursor: string | undefined;

  async function read(inputs = listFiles(), cursorKey = new Uint8Array(32)) {
    const request = { kind: 'follow', cursor, ...filter } as const;
    const reply = await followInputs({
      request,
      inputs,
      cursorKey,
      allowsQueries: true,
      deadlineAtMs: Infinity,
    });
    cursor = reply.cursor;
    return {
      texts: reply.records.map(({ text }) => text),
      gapCount: reply.coverage.gaps.length,
      hasMore: reply.hasMore,
    };
  }
  return { log: join(folder, 'app.log'), read, listFiles };
}

test('a flood arrives whole and in order, although the log is renamed and compressed between batches', async () => {
  const { log, read } = openFollower();
  writeFileSync(log, textOf(0, 100));
  await read();
  appendFileSync(log, textOf(100, 7_000));
  const batches = [await read()];

  renameSync(log, `${log}.1`);
  batches.push(await read());
  writeFileSync(`${log}.2.gz`, gzipSync(readFileSync(`${log}.1`)));
  rmSync(`${log}.1`);
  writeFileSync(log, textOf(7_000, 10_100));
  while (batches.at(-1)!.hasMore) batches.push(await read());

  expect(batches.flatMap(({ texts }) => texts)).toEqual(linesOf(100, 10_100));
  expect(batches.filter(({ gapCount }) => gapCount > 0)).toEqual([]);
});

test('a copy repeats no line, and a truncation without one is a gap', async () => {
  const { log, read } = openFollower();
  writeFileSync(log, textOf(0, 50));
  await read();
  copyFileSync(log, `${log}.1`);
  expect(await read()).toMatchObject({ texts: [], gapCount: 0 });
  writeFileSync(log, textOf(50, 52));
  expect(await read()).toMatchObject({ texts: linesOf(50, 52), gapCount: 0 });

  rmSync(`${log}.1`);
  expect(await read()).toMatchObject({ texts: [], gapCount: 0 });
  writeFileSync(log, textOf(60, 70));
  expect(await read()).toMatchObject({ texts: linesOf(60, 70), gapCount: 1 });
  expect(await read(undefined, new Uint8Array(32).fill(1))).toMatchObject({ texts: [], gapCount: 1 });
});

test('a line that is written in halves is masked whole, before the pattern applies', async () => {
  const { log, read } = openFollower({ pattern: 'LOGIN|MadeUp', ignoreCase: true });
  writeFileSync(log, `${lineOf(0)} login pass`);
  await read();
  appendFileSync(log, 'word=Made');
  expect((await read()).texts).toEqual([]);
  appendFileSync(log, `Up7Value\n${lineOf(1)} password=MadeUp7Value\n`);
  expect((await read()).texts).toEqual([`${lineOf(0)} login password=[credential]`]);
});

test('a command that prints only its last lines is followed by time', async () => {
  const { read } = openFollower();
  const print = (text: string) => read([{ kind: 'output', file: 'tail', text }]);
  await print(textOf(0, 10));
  expect(await print(textOf(5, 10) + textOf(9, 12))).toMatchObject({ texts: linesOf(9, 12), gapCount: 0 });
  expect(await print(textOf(20, 22))).toMatchObject({ texts: linesOf(20, 22), gapCount: 1 });
});

test('a comparison that ends before its window does not call the log silent', async () => {
  const { log, listFiles } = openFollower();
  const since = Date.parse(lineOf(500).split(' ')[0]!);
  const compare = () =>
    scanInputs({ request: { kind: 'changes', since }, inputs: listFiles(), deadlineAtMs: Infinity });
  writeFileSync(`${log}.2`, textOf(0, 400));
  expect((await compare()).records).toMatchObject([{ count: 0 }]);

  writeFileSync(`${log}.1.gz`, gzipSync(textOf(400, 900)).subarray(0, 100));
  expect(await compare()).toMatchObject({ records: [], gaps: [{ severity: 'unread' }] });
});
