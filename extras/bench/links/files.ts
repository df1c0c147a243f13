/** Files on a slow line: how long they delay a call, and how they compare with plain HTTP on an equal line. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { medianOf } from '../../../analysis/statistics.ts';
import { type LineShape, startSlowLine } from '../../../sim/live/slow-line.ts';
import type { Release } from '../lookup-mesh.ts';
import { startDistantPair } from './distant-pair.ts';
import type { Endings } from './with-nodes.ts';

const roundTripMs = 90;
const mediaType = 'application/octet-stream';

async function timeMs(work: () => Promise<unknown>): Promise<number> {
  const startedAtMs = performance.now();
  await work();
  return performance.now() - startedAtMs;
}

/** Four downloads on 5 Mbit/s, with one call after another meanwhile. */
export async function measureBusyLine(release: Release, bytes: number, folder: string, endings: Endings) {
  const shape = { bytesPerSecond: 5e6 / 8, roundTripMs };
  const { worker, caller, call, line } = await startDistantPair(release, shape, folder, endings);
  const files = await Promise.all(
    [1, 2, 3, 4].map(() => worker.blobs.put('f', mediaType, randomBytes(bytes))),
  );
  const callsMs: number[] = [];
  let isFetching = true;
  const fetchAll = () => Promise.all(files.map((file) => caller.blobs.get(file, worker.did)));
  const fetching = timeMs(fetchAll).finally(() => {
    isFetching = false;
  });
  while (isFetching) callsMs.push(await timeMs(call));
  return {
    callRoundTripsMedian: medianOf(callsMs) / roundTripMs,
    callRoundTripsMax: Math.max(...callsMs) / roundTripMs,
    queueMsMax: line.queueMsMax,
    filesShareOfLine: (4 * bytes) / shape.bytesPerSecond / ((await fetching) / 1_000),
  };
}

/** One file on 100 Mbit/s, until the near node has stored it. */
export async function measureOneFile(release: Release, bytes: number, folder: string, endings: Endings) {
  const shape = { bytesPerSecond: 100e6 / 8, roundTripMs };
  const { worker, caller } = await startDistantPair(release, shape, folder, endings);
  const ratios: number[] = [];
  for (let round = 0; round < 3; round++) {
    const content = randomBytes(bytes);
    const { url, authorization } = caller.blobs.address(
      (await worker.blobs.put('f', mediaType, content)).sha256,
    );
    const headers = { authorization, range: `bytes=${bytes - 1}-` };
    const meshMs = await timeMs(async () => {
      const response = await fetch(`${url}?from=${worker.did}`, { headers });
      if (!response.ok) throw new Error(await response.text());
    });
    ratios.push(meshMs / (await timeHttpMs(content, shape)));
  }
  return { fileTimeOverHttp: medianOf(ratios) };
}

async function timeHttpMs(content: Uint8Array, shape: LineShape): Promise<number> {
  const server = createServer((_, response) => response.end(content));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const line = await startSlowLine((server.address() as AddressInfo).port, shape);
  try {
    return await timeMs(async () => (await fetch(`http://127.0.0.1:${line.port}/`)).arrayBuffer());
  } finally {
    line.stop();
    server.close();
  }
}
