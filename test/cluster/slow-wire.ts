/** A TCP proxy on loopback that behaves like a real wire: bytes come in lumps, at a limited rate, or not at all. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { onTestFinished } from 'vitest';

export interface SlowWire {
  readonly port: number;
  /** While true nothing gets through, not even the end of a connection. */
  isSilent: boolean;
}

const lumpMs = 20;

/** It ends with the test. */
export async function startSlowWire(toPort: number, bytesPerSecond = 1e9): Promise<SlowWire> {
  const ways = new Set<{ readonly from: Socket; readonly to: Socket; waiting: Buffer }>();
  const server = createServer({ noDelay: true }, (near) => {
    const far = connect({ port: toPort, host: '127.0.0.1', noDelay: true });
    for (const [from, to] of [
      [near, far],
      [far, near],
    ] as const) {
      const way = { from, to, waiting: Buffer.alloc(0) };
      ways.add(way);
      from.on('error', () => from.destroy());
      from.on('data', (data) => {
        way.waiting = Buffer.concat([way.waiting, data]);
      });
    }
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const wire = { port: (server.address() as AddressInfo).port, isSilent: false };
  const timer = setInterval(() => {
    for (const way of wire.isSilent ? [] : ways) {
      const lump = way.waiting.subarray(0, (bytesPerSecond * lumpMs) / 1_000);
      way.waiting = way.waiting.subarray(lump.length);
      if (lump.length > 0) way.to.write(lump);
      else if (way.from.destroyed) way.to.destroy();
    }
  }, lumpMs);
  onTestFinished(() => {
    clearInterval(timer);
    server.close();
    for (const { from } of ways) from.destroy();
  });
  return wire;
}
