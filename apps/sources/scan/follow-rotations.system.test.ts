/** Whatever happens to a log's files, a follower gets each new line once, and a count has each line once. */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import type { Input } from '../kinds/index.ts';
import { findCopies } from './find-copies.ts';
import { followInputs } from './follow-inputs.ts';

function openFolder() {
  const folder = fs.mkdtempSync(join(tmpdir(), 'ampmesh-rotations-'));
  onTestFinished(() => fs.rmSync(folder, { recursive: true }));
  const written: string[] = [];
  const received: string[] = [];
  const gaps: string[] = [];
  let cursor: string | undefined;

  function pathOf(file: string): string {
    fs.mkdirSync(dirname(join(folder, file)), { recursive: true });
    return join(folder, file);
  }

  function list(): Input[] {
    const entries = fs.readdirSync(folder, { recursive: true, withFileTypes: true });
    const paths = entries
      .filter((entry) => entry.isFile())
      .map((entry) => join(entry.parentPath, entry.name));
    return paths.map((path) => ({
      kind: 'log',
      file: relative(folder, path),
      path,
      modifiedAtMs: Date.now(),
    }));
  }

  function append(file: string, count: number): void {
    const from = written.length;
    for (let at = from; at < from + count; at += 1) {
      written.push(`${new Date(Date.UTC(2026, 2, 9, 0, 0, at)).toISOString()} ERROR event ${at}`);
    }
    fs.appendFileSync(pathOf(file), `${written.slice(from).join('\n')}\n`);
  }

  /** Only the cursor passes from one poll to the next, as after a restart. */
  async function poll(): Promise<boolean> {
    const request = { kind: 'follow', cursor } as const;
    const reply = await followInputs({
      request,
      inputs: list(),
      cursorKey: new Uint8Array(32),
      deadlineAtMs: Infinity,
    });
    cursor = reply.cursor;
    received.push(...reply.records.map(({ text }) => text));
    gaps.push(...reply.coverage.gaps.map(({ text }) => text));
    return reply.hasMore;
  }
  return { pathOf, list, append, poll, written, received, gaps };
}

const moves = {
  rename: fs.renameSync,
  copy: fs.copyFileSync,
  link: fs.linkSync,
  copyAndTruncate(from: string, to: string) {
    fs.copyFileSync(from, to);
    fs.truncateSync(from);
  },
  compressAndKeep: (from: string, to: string) =>
    fs.writeFileSync(`${to}.gz`, gzipSync(fs.readFileSync(from))),
  compress(from: string, to: string) {
    moves.compressAndKeep(from, to);
    fs.rmSync(from);
  },
};

test.each([
  ['rename', 'app.log', 'old/app.log.1'],
  ['copyAndTruncate', 'app-out.log', 'app-out__2027-01-01_00-00-00.log'],
  ['compress', 'app.log', '2027-01/app-01-01-2027-1.log'],
  ['rename', 'app.log', 'app-2027-01-01T16-00-00.000-size.log'],
  ['rename', 'current', '@400000006b37d5c01a2b3c4d.s'],
  ['rename', 'worker.1.log', 'worker.1.log.1'],
  ['rename', 'app-2027-01-01.log', 'app-2027-01-01.log.1'],
  ['copy', 'app.log', 'app.log.1'],
] as const)('%s of %s to %s repeats no line', async (move, from, to) => {
  const { pathOf, append, poll, written, received, gaps } = openFolder();
  append(from, 100);
  await poll();
  append(from, 2);
  moves[move](pathOf(from), pathOf(to));
  for (const count of [3, 1]) {
    append(from, count);
    await poll();
  }
  expect({ received: received.sort(), gaps }).toEqual({ received: written.slice(100), gaps: [] });
});

test('an edit repeats no line, or only the last second with a gap', async () => {
  const { pathOf, append, poll, written, received, gaps } = openFolder();
  async function edit(old: RegExp): Promise<void> {
    fs.writeFileSync(pathOf('edited'), fs.readFileSync(pathOf('app.log'), 'utf8').replace(old, ''));
    fs.renameSync(pathOf('edited'), pathOf('app.log'));
    append('app.log', 2);
    await poll();
  }

  append('app.log', 100);
  await poll();
  await edit(/.*\n/);
  expect({ received: received.splice(0), gaps }).toEqual({ received: written.slice(100), gaps: [] });
  await edit(/.* event 100\n/);
  expect([received, gaps.length]).toEqual([written.slice(101), 1]);
});

test('a log that begins with zeros is followed through a truncation', async () => {
  const { pathOf, append, poll, written, received } = openFolder();
  fs.writeFileSync(pathOf('app.log'), Buffer.alloc(40_000));
  append('app.log', 100);
  await poll();
  moves.copyAndTruncate(pathOf('app.log'), pathOf('app.log.1'));
  append('app.log', 3);
  await poll();
  expect(received).toEqual(written.slice(100));
});

test('two logs that begin alike are both followed', async () => {
  const { pathOf, append, poll, written, received } = openFolder();
  append('a.log', 100);
  fs.copyFileSync(pathOf('a.log'), pathOf('b.log'));
  await poll();
  for (const file of ['a.log', 'b.log']) append(file, 2);
  await poll();
  expect(received.splice(0).sort()).toEqual(written.slice(100));

  for (const file of ['job-a.log', 'job-b.log']) {
    fs.writeFileSync(pathOf(file), `${written[0]}\n`);
    await poll();
  }
  expect(received).toEqual([written[0], written[0]]);
});

test('a rotation keeps its new lines, although another log has the same ones', async () => {
  const { pathOf, append, poll, written, received } = openFolder();
  for (const count of [100, 2]) {
    append('a/app.log', count);
    fs.copyFileSync(pathOf('a/app.log'), pathOf('b/app.log'));
    if (count === 2) moves.copyAndTruncate(pathOf('b/app.log'), pathOf('b/app.log.1'));
    await poll();
  }
  expect(received).toEqual([...written.slice(100), ...written.slice(100)]);
});

const step = fc.oneof(
  fc.record({ log: fc.constantFrom('app.log', 'current'), count: fc.constantFrom(3, 4, 5, 40, 40, 1_100) }),
  fc.record({
    move: fc.constantFrom(...(Object.keys(moves) as (keyof typeof moves)[])),
    file: fc.nat(9),
  }),
  fc.constant('poll' as const),
);

test('generated renames, copies, links and compressions neither repeat nor lose a line', () =>
  fc.assert(
    fc.property(fc.array(step, { maxLength: 24, size: 'max' }), fc.boolean(), async (steps, isNamedAfter) => {
      const { pathOf, list, append, poll, written, received, gaps } = openFolder();
      append('app.log', 5);
      await poll();

      for (const [at, one] of steps.entries()) {
        if (one === 'poll') await poll();
        else if ('log' in one) append(one.log, one.count);
        else {
          const plain = list().filter(({ file }) => !file.endsWith('.gz'));
          const from = plain[one.file % plain.length];
          // Under another name, a follower knows a copy by the lines that it has read before.
          while (!isNamedAfter && ['copy', 'compressAndKeep', 'link'].includes(one.move) && (await poll()));
          if (from) moves[one.move](from.path!, pathOf(isNamedAfter ? `${from.file}.${at}` : `old/@${at}.s`));
        }
      }
      for (let hasMore = true; hasMore;) hasMore = await poll();
      expect([received.length, gaps]).toEqual([written.length - 5, []]);
      expect(received.sort()).toEqual(written.slice(5));

      const inputs = list();
      const { copies, lookalikes } = await findCopies(inputs);
      if (isNamedAfter) expect(lookalikes.size).toBe(0);
      const texts = inputs
        .filter((input) => !copies.has(input) && !lookalikes.has(input))
        .map(({ path = '' }) =>
          path.endsWith('.gz') ? gunzipSync(fs.readFileSync(path)) : fs.readFileSync(path),
        );
      expect(texts.join('').match(/.+/g)!.sort()).toEqual(written);
    }),
    { seed: Number(process.env.AMPMESH_TEST_SEED ?? 1), numRuns: 80, endOnFailure: true },
  ));
