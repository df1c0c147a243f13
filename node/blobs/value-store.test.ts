import { createHash } from 'node:crypto';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { expect, onTestFinished, test, vi } from 'vitest';
import { ValueStore } from './value-store.ts';

const limits = {
  tokenBytesMax: 2_000,
  nodeBytesMax: 3_000,
  retryMs: 100,
  retryBytesMax: 1_000,
  graceMs: 500,
};

function open(bytesMax = 100_000) {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-values-'));
  onTestFinished(() => {
    vi.useRealTimers();
    rmSync(folder, { recursive: true });
  });
  const store = new ValueStore({ folder, bytesMax, limits });

  async function put(fill: string, holder = 'ada'): Promise<string> {
    const { sha256, bytes } = makeValue(fill);
    await store.write({ sha256, size: bytes.length, offset: 0, holder, lifeMs: 1_000 }, send(bytes));
    return sha256;
  }

  const take = async (sha256: string) => String(await buffer(store.read(sha256)));
  return { store, put, take, countFiles: () => readdirSync(folder).length };
}

function makeValue(fill: string) {
  const bytes = Buffer.alloc(1_000, fill);
  return { bytes, sha256: createHash('sha256').update(bytes).digest('hex') };
}

async function* send(...chunks: (Uint8Array | Error)[]): AsyncGenerator<Uint8Array> {
  for (const chunk of chunks) {
    if (chunk instanceof Error) throw chunk;
    yield chunk;
  }
}

test('a value stays until each upload has had its read, and a download can then be repeated', async () => {
  const { store, put, take } = open();
  const [sha256] = await Promise.all([put('a'), put('a')]);
  expect(store.usedBytes).toEqual({ unread: 1_000, memory: 1_000, disk: 0 });

  await take(sha256);
  vi.advanceTimersByTime(2 * limits.retryMs);
  await take(sha256);
  expect(store.usedBytes.unread).toBe(0);
  expect(await take(sha256)).toBe('a'.repeat(1_000));

  vi.advanceTimersByTime(limits.retryMs);
  expect(store.usedBytes.memory).toBe(0);
});

test('a value that is still being sent has not been read', async () => {
  const { store, put } = open();
  const sha256 = await put('a');
  await store.read(sha256)[Symbol.asyncIterator]().next();
  vi.advanceTimersByTime(2 * limits.retryMs);
  expect(store.size(sha256)).toBe(1_000);
});

test('an unread value ends after its deadline and the grace period', async () => {
  const { store, put } = open();
  const sha256 = await put('a');
  vi.advanceTimersByTime(1_499);
  expect(store.size(sha256)).toBe(1_000);
  vi.advanceTimersByTime(1);
  expect(store.size(sha256)).toBeUndefined();
});

test('a call with an earlier deadline does not shorten the life of a value that another call needs', async () => {
  const { store, put } = open();
  const sha256 = await put('a');
  store.expectRead(sha256, 0);
  vi.advanceTimersByTime(1_499);
  expect(store.size(sha256)).toBe(1_000);
});

test('values beyond the memory of a token or of the node wait on disk until they are read', async () => {
  const { store, put, take, countFiles } = open();
  const hashes = [await put('a'), await put('b'), await put('c')];
  expect(store.usedBytes).toMatchObject({ memory: 2_000, disk: 1_000 });
  hashes.push(await put('d', 'bob'), await put('e', 'bob'));
  expect(store.usedBytes).toMatchObject({ memory: 3_000, disk: 2_000 });

  for (const [at, sha256] of hashes.entries()) expect(await take(sha256)).toBe('abcde'[at]!.repeat(1_000));
  vi.advanceTimersByTime(limits.retryMs);
  expect([store.usedBytes, countFiles()]).toEqual([{ unread: 0, memory: 0, disk: 0 }, 0]);
});

test('a value that was read gives way to a new one', async () => {
  const { store, put, take } = open();
  await take(await put('a'));
  await put('b');
  await put('c');
  expect(store.usedBytes).toEqual({ unread: 2_000, memory: 2_000, disk: 0 });
});

test('one token cannot fill the disk for the others', async () => {
  const { put } = open(5_000);
  for (const fill of 'abcde') await put(fill);
  await expect(put('f')).rejects.toMatchObject({ code: 'AMP-1331' });
  for (const fill of 'gh') await put(fill, 'bob');
});

test.each(['memory', 'disk'])('a broken transfer into %s resumes, or leaves nothing', async (place) => {
  const { store, put, take, countFiles } = open();
  const others = place === 'disk' ? [await put('x'), await put('y')] : [];
  async function breakOff(fill: string) {
    const { sha256, bytes } = makeValue(fill);
    const upload = { sha256, size: 1_000, offset: 0, holder: 'ada', lifeMs: 0 };
    await expect(store.write(upload, send(bytes.subarray(0, 300), new Error('reset')))).rejects.toThrow(
      'reset',
    );
    return { ...upload, offset: store.partialSize(sha256), rest: bytes.subarray(300) };
  }

  const broken = await breakOff('a');
  await store.write(broken, send(broken.rest));
  expect([broken.offset, await take(broken.sha256)]).toEqual([300, 'a'.repeat(1_000)]);

  await breakOff('b');
  vi.advanceTimersByTime(limits.retryMs);
  expect([store.usedBytes.memory, store.usedBytes.disk, countFiles()]).toEqual([others.length * 1_000, 0, 0]);
});

test.each([999, 1_000, 1_001])('other content of %i bytes is refused, and frees its room', async (size) => {
  const { store } = open();
  const upload = { sha256: makeValue('a').sha256, size: 1_000, offset: 0, holder: 'ada', lifeMs: 0 };
  await expect(store.write(upload, send(Buffer.alloc(size)))).rejects.toMatchObject({ code: 'AMP-1330' });
  expect(store.usedBytes.memory).toBe(0);
});
