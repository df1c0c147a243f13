/** A large file crosses three nodes, and two of them are killed on the way. The long tier takes 1 GiB. */
import { createCipheriv, createHash } from 'node:crypto';
import { once } from 'node:events';
import { request } from 'node:http';
import { Readable } from 'node:stream';
import { afterEach, expect, test } from 'vitest';
import type { NodeProcess } from '../../../node/local/spawn-node.ts';
import { type NodesAsProcesses, nodesAsProcesses, until, untilKnown } from '../../harness/nodes.ts';
import { isLong } from '../../tiers.ts';
import { type MeshEventOf, readEvents } from './events.ts';

const mib = 1024 * 1024;
const bytes = (isLong ? 1024 : 192) * mib;
/**
 * What a node may grow by while a file of any size passes through it. Measured, at a load of 17: 5 to 13 MiB for who
 * takes an upload and sends it on, 22 MiB for who fetches it and passes it out, of 256 MiB; 31 MiB of 1 GiB. Without the collections
 * of `collect-buffers.ts` it was 36 to 80 MiB, and 121 MiB of 1 GiB; with libp2p's own iterator 309 MiB.
 */
const growthBytesMax = 64 * mib;
/** In the middle of a transfer: so much is there. */
const beginBytes = 4 * mib;

let mesh: NodesAsProcesses | undefined;
afterEach(() => mesh?.stop());

/** The same bytes each time, made as fast as they can be sent: the key stream of AES in counter mode. */
async function* pseudoRandom(length: number): AsyncGenerator<Uint8Array> {
  const cipher = createCipheriv('aes-128-ctr', Buffer.alloc(16, 3), Buffer.alloc(16, 5));
  const zeroes = Buffer.alloc(mib);
  for (let at = 0; at < length; at += mib) yield cipher.update(zeroes);
}

async function hashOf(length: number): Promise<string> {
  const hash = createHash('sha256');
  for await (const chunk of pseudoRandom(length)) hash.update(chunk);
  return hash.digest('hex');
}

function blobRequest(node: NodeProcess, path: string, init: RequestInit = {}): Promise<Response> {
  return fetch(`${node.httpUrl}/blobs/${path}`, {
    ...init,
    headers: { authorization: `Bearer ${node.token}` },
  });
}

async function partialBytes(node: NodeProcess, sha256: string): Promise<number> {
  return Number((await blobRequest(node, sha256, { method: 'HEAD' })).headers.get('x-amp-partial-bytes'));
}

/** Resolves in the middle of a transfer. */
async function untilBegun(node: NodeProcess, sha256: string, transfer: Promise<unknown>): Promise<void> {
  let isOver = false;
  const end = (): void => {
    isOver = true;
  };
  transfer.then(end, end);
  await until(async () => isOver || (await partialBytes(node, sha256)) > beginBytes);
  expect(isOver, 'the transfer was over before it could be cut').toBe(false);
}

/** Read a file as an agent would, without keeping it. */
async function download(node: NodeProcess, sha256: string, from: string): Promise<string> {
  const response = await blobRequest(node, `${sha256}?from=${encodeURIComponent(from)}`);
  const problems = response.ok ? [] : await readEvents(node, 'blob-problem');
  expect(response.status, JSON.stringify(problems)).toBe(200);
  const hash = createHash('sha256');
  for await (const chunk of response.body!) hash.update(chunk);
  return hash.digest('hex');
}

async function countPeers(node: NodeProcess): Promise<number> {
  const response = await fetch(`${node.httpUrl}/peers`, {
    headers: { authorization: `Bearer ${node.token}` },
  });
  return new Set(((await response.json()) as { node: string }[]).map((event) => event.node)).size;
}

function watchMemory(nodes: readonly NodeProcess[]) {
  const first = new Map<number, number>();
  const most = new Map<number, number>();
  const look = (): void => {
    for (const node of nodes) {
      if (!node.isAlive) continue;
      const now = node.residentBytes();
      if (!first.has(node.pid)) first.set(node.pid, now);
      most.set(node.pid, Math.max(now, most.get(node.pid) ?? 0));
    }
  };
  look();
  const timer = setInterval(look, 50);
  return (): readonly number[] => {
    clearInterval(timer);
    return [...first].map(([pid, bytesThen]) => (most.get(pid) ?? 0) - bytesThen);
  };
}

test('a large file crosses three nodes, survives kill -9 of receiver and holder, and memory stays flat', async () => {
  mesh = await nodesAsProcesses().startSome(3);
  const asker = await mesh.attach(0, 'asker');
  const reader = await mesh.attach(2, 'reader');
  await untilKnown(reader, [asker]);
  const [source, , last] = mesh.nodes as [NodeProcess, NodeProcess, NodeProcess];
  const sha256 = await hashOf(bytes);
  const growth: number[] = [];
  let endWatch = watchMemory(mesh.nodes);

  const uploadAtMs = performance.now();
  const put = await blobRequest(source, sha256, {
    method: 'PUT',
    body: Readable.toWeb(Readable.from(pseudoRandom(bytes))) as unknown as BodyInit,
    duplex: 'half',
  } as RequestInit);
  expect(put.status).toBe(201);
  const uploadMs = performance.now() - uploadAtMs;

  // The receiver dies in the middle, comes back, and goes on where it was.
  const middle = mesh.nodes[1]!;
  const cut = blobRequest(middle, `${sha256}?from=${encodeURIComponent(asker.did)}`).catch(() => 'cut');
  await untilBegun(middle, sha256, cut);
  growth.push(...endWatch());
  await middle.kill();
  expect(await cut).toBe('cut');
  const again = await mesh.restart(1);
  await until(async () => (await countPeers(again)) === 2);
  endWatch = watchMemory(mesh.nodes);
  const againAtMs = performance.now();
  expect(await download(again, sha256, asker.did)).toBe(sha256);
  const againMs = performance.now() - againAtMs;
  const [first] = (await readEvents(again, 'blob-fetched')) as MeshEventOf<'blob-fetched'>[];
  expect(first!.offset).toBeGreaterThanOrEqual(beginBytes);

  // The holder dies in the middle: the other one goes on at the same byte.
  const reading = download(last, sha256, asker.did);
  await untilBegun(last, sha256, reading);
  await source.kill();
  expect(await reading).toBe(sha256);
  const [second] = (await readEvents(last, 'blob-fetched')) as MeshEventOf<'blob-fetched'>[];
  expect(second).toMatchObject({ peer: again.did, bytes });
  expect(second!.offset).toBeGreaterThanOrEqual(beginBytes);
  growth.push(...endWatch());

  const problems = [
    ...(await readEvents(again, 'blob-problem')),
    ...(await readEvents(last, 'blob-problem')),
  ];
  for (const problem of problems) process.stdout.write(`${String(problem.reason)}\n`);
  process.stdout.write(
    `file of ${bytes / mib} MiB: upload ${Math.round(bytes / mib / (uploadMs / 1_000))} MiB/s, ` +
      `node to node and out again ${Math.round(bytes / mib / (againMs / 1_000))} MiB/s, last pieces from ${Math.round(first!.offset / mib)} and ${Math.round(second!.offset / mib)} MiB on, problems ${problems.length}, ` +
      `growth ${growth.map((bytes) => Math.round(bytes / mib)).join(', ')} MiB\n`,
  );
  expect(Math.max(...growth)).toBeLessThan(growthBytesMax);
}, 180_000);

test('a client that closes its connection afterwards can finish uploading a file that the node has', async () => {
  mesh = nodesAsProcesses();
  await mesh.start();
  const node = mesh.nodes[0]!;
  const body = Buffer.alloc(mib, 7);
  const sha256 = createHash('sha256').update(body).digest('hex');
  const put = async () => (await blobRequest(node, sha256, { method: 'PUT', body })).status;
  expect(await put()).toBe(201);
  const headers = { authorization: `Bearer ${node.token}`, connection: 'close', 'content-length': mib };
  const again = request(`${node.httpUrl}/blobs/${sha256}`, { method: 'PUT', headers });
  const answered = once(again, 'response');
  await new Promise((resolve) => again.write(body.subarray(0, 1), resolve));
  expect([await put(), await put(), await Promise.race([answered, 'waiting'])]).toEqual([
    201,
    201,
    'waiting',
  ]);
  again.end(body.subarray(1));
  expect((await answered)[0].resume().statusCode).toBe(201);
});
