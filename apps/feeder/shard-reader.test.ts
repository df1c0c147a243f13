import { appendFileSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, expect, test } from 'vitest';
import { firstFeedState } from '../batches/shards/stored-shards.ts';
import { describeFile, type ReadTerms, type RunPlan } from './run-folder.ts';
import { BadRowError, readShards } from './shard-reader.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-shards-'));
afterAll(() => rmSync(folder, { recursive: true }));

const input = { type: 'object', properties: { id: { type: 'integer' } }, required: ['id'] };
const onNote = () => undefined;

async function plan(files: readonly (readonly unknown[])[], terms: ReadTerms): Promise<RunPlan> {
  const described = files.map((ids, at) => {
    const path = join(folder, `${at}.jsonl`);
    writeFileSync(path, ids.map((id) => `${JSON.stringify({ id })}\n`).join(''));
    return describeFile(path);
  });
  const skill = { name: 'square', schemas: { input } } as RunPlan['skill'];
  return { id: '', run: '', skill, terms, files: await Promise.all(described) };
}

const readIds = (inputs: readonly string[]) => inputs.map((text) => JSON.parse(text).input.id);

test('a reader that is replaced after every shard yields each sample of each row once', async () => {
  const counts = fc.array(fc.nat(9), { minLength: 1, maxLength: 4 });
  const small = fc.integer({ min: 1, max: 7 });

  await fc.assert(
    fc.asyncProperty(counts, small, small, async (rowCounts, shardSize, repeat) => {
      const files = rowCounts.map((length, file) => Array.from({ length }, (_, row) => 100 * file + row));
      const planned = await plan(files, { shardSize, repeat });
      const ids: number[] = [];

      for (let { cursor, isRead } = firstFeedState; !isRead;) {
        for await (const shard of readShards(planned, { cursor, readCount: ids.length }, onNote)) {
          expect(shard.inputs.length).toBeLessThanOrEqual(Math.max(shardSize, repeat));
          ids.push(...readIds(shard.inputs));
          cursor = shard.cursor;
          isRead = shard.isLast;
          break;
        }
      }
      expect(ids).toEqual(files.flat().flatMap((id) => Array(repeat).fill(id)));
    }),
    { seed: 1, numRuns: 30 },
  );
});

test('a file that changes while it is read is refused, and one that is only touched is not', async () => {
  const planned = await plan([[1, 2, 3, 4, 5, 6, 7]], { shardSize: 2 });
  const { path } = planned.files[0]!;
  const shards = readShards(planned, firstFeedState, onNote);

  await shards.next();
  utimesSync(path, 1, 1);
  expect(readIds((await shards.next()).value.inputs)).toEqual([3, 4]);

  appendFileSync(path, '{"id": 8}\n');
  const error = await shards.next().catch((thrown) => thrown);
  expect(error).toMatchObject({ code: 'AMP-1502', path });
  expect(error).not.toBeInstanceOf(BadRowError);
});

test('a bad row can be repaired, but no row before the cursor', async () => {
  const shards = readShards(await plan([[1, 2, 3, 'four']], { shardSize: 2 }), firstFeedState, onNote);
  const state = { cursor: (await shards.next()).value.cursor, readCount: 2 };
  await expect(shards.next()).rejects.toBeInstanceOf(BadRowError);

  const continueWith = async (ids: number[]) =>
    Array.fromAsync(readShards(await plan([ids], { shardSize: 2 }), state, onNote));
  expect((await continueWith([1, 2, 3, 4])).map(({ inputs }) => readIds(inputs))).toEqual([[3, 4]]);
  await expect(continueWith([2, 3, 4])).rejects.toBeInstanceOf(BadRowError);
  await expect(continueWith([1])).rejects.toBeInstanceOf(BadRowError);
});
