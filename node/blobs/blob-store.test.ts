/** A faulty upload must not harm other uploads of the same file, the disk, or a stored blob. */
import { createHash } from 'node:crypto';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { afterAll, expect, test } from 'vitest';
import { type BlobStoreInit, createBlobStore } from './blob-store.ts';

const folders: string[] = [];
afterAll(() => {
  for (const folder of folders) rmSync(folder, { recursive: true, force: true });
});

const chunk = (value: number) => new Uint8Array(1_000).fill(value);
const chunks = [1, 2, 3, 4].map(chunk);
const sha256 = createHash('sha256').update(Buffer.concat(chunks)).digest('hex');

function open(init: Partial<BlobStoreInit> = {}) {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-blobs-'));
  folders.push(folder);
  return { folder, store: createBlobStore({ folder, ...init }) };
}

async function* send(parts: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  yield* parts;
}

/** Yields `parts`, then stalls until the test ends or fails it. */
function hang(parts: readonly Uint8Array[]) {
  const end = Promise.withResolvers<void>();
  const sent = Promise.withResolvers<void>();
  async function* bytes(): AsyncGenerator<Uint8Array> {
    yield* parts;
    sent.resolve();
    await end.promise;
  }
  return { bytes: bytes(), sent: sent.promise, fail: () => end.reject(new Error('the connection broke')) };
}

test('a stalled upload does not block others of the same file', async () => {
  const { store } = open();
  const silent = hang(chunks.slice(0, 2));
  const first = store.write(sha256, 0, silent.bytes).catch((error: Error) => error.message);
  await silent.sent;
  expect(await store.write(sha256, 2_000, send(chunks.slice(2)))).toBe(4_000);
  silent.fail();
  expect(await first).toBe('the connection broke');
  expect(await buffer(store.read(sha256))).toEqual(Buffer.concat(chunks));
  expect(store.usedBytes - store.partialSize(sha256)).toBe(4_000);
});

test('interrupted uploads never leave wrong bytes under a hash', async () => {
  const { store } = open();
  const broken = [chunks.slice(0, 1), [chunk(9), chunk(9)], chunks.slice(0, 3)].map(hang);
  const ends = broken.map((upload) => store.write(sha256, 0, upload.bytes).catch(() => 'broken'));
  await Promise.race([broken[0]!.sent]);
  broken[0]!.fail();
  for (const upload of broken.slice(1)) {
    await upload.sent;
    upload.fail();
  }
  expect(await Promise.all(ends)).toEqual(['broken', 'broken', 'broken']);
  expect(store.size(sha256)).toBeUndefined();
  const whole = await Promise.all([0, 0, 0].map((offset) => store.write(sha256, offset, send(chunks))));
  expect(whole).toEqual([4_000, 4_000, 4_000]);
  expect(await buffer(store.read(sha256))).toEqual(Buffer.concat(chunks));
  expect(store.usedBytes).toBe(4_000);
});

test('an upload that would fill the disk is refused before it does, and leaves nothing behind', async () => {
  const { store, folder } = open({ freeBytes: () => 0 });
  await expect(store.write(sha256, 0, send(chunks))).rejects.toThrow('the disk is nearly full');
  expect([readdirSync(folder), store.usedBytes]).toEqual([[], 0]);
});

test('a node with a full disk frees space before it starts', () => {
  const { folder } = open();
  writeFileSync(join(folder, `${sha256}.partial`), chunk(1));
  createBlobStore({ folder });
  expect(readdirSync(folder)).toHaveLength(1);
  createBlobStore({ folder, freeBytes: () => 0 });
  expect(readdirSync(folder)).toEqual([]);
});

test('idle partial files are removed when space is short', async () => {
  const { store } = open({ bytesMax: 5_000 });
  const other = 'a'.repeat(64);
  const broken = hang(chunks.slice(0, 2));
  const end = store.write(other, 0, broken.bytes).catch(() => 'broken');
  await broken.sent;
  broken.fail();
  await end;
  expect(store.partialSize(other)).toBe(2_000);
  expect(await store.write(sha256, 0, send(chunks))).toBe(4_000);
  expect([store.partialSize(other), store.usedBytes]).toEqual([0, 4_000]);
});
