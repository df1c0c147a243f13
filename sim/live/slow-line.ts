/**
 * A TCP proxy on loopback with the delay and the rate of a distant line. Its connections share the rate in each
 * direction, and its queue has no limit, like the oversized buffer of a home router.
 */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';

export interface LineShape {
  readonly bytesPerSecond: number;
  readonly roundTripMs: number;
}

export interface SlowLine {
  readonly port: number;
  /** While true nothing gets through, not even the end of a connection. */
  isSilent: boolean;
  /** The longest time that bytes from the target have waited in the queue. It may be reset. */
  queueMsMax: number;
  stop(): void;
}

interface Direction {
  /** When the line has sent all that is queued. */
  freeAtMs: number;
  /** In the order of arrival. A packet without bytes ends its connection. */
  readonly packets: { readonly dueAtMs: number; readonly to: Socket; readonly bytes?: Buffer }[];
}

const tickMs = 4;

export async function startSlowLine(toPort: number, shape: LineShape): Promise<SlowLine> {
  const bytesPerMs = shape.bytesPerSecond / 1_000;
  const packetBytes = Math.max(100, Math.floor(bytesPerMs * tickMs));
  const there: Direction = { freeAtMs: 0, packets: [] };
  const back: Direction = { freeAtMs: 0, packets: [] };
  const sockets = new Set<Socket>();

  function forward(from: Socket, to: Socket, direction: Direction, openAtMs: number): void {
    const enqueue = (bytes?: Buffer) => {
      const nowMs = Math.max(performance.now(), openAtMs);
      direction.freeAtMs = Math.max(direction.freeAtMs, nowMs) + (bytes?.length ?? 0) / bytesPerMs;
      if (direction === back) line.queueMsMax = Math.max(line.queueMsMax, direction.freeAtMs - nowMs);
      direction.packets.push({
        dueAtMs: direction.freeAtMs + shape.roundTripMs / 2,
        to,
        ...(bytes && { bytes }),
      });
    };
    sockets.add(from);
    from.on('error', () => from.destroy());
    from.on('data', (data: Buffer) => {
      for (let at = 0; at < data.length; at += packetBytes) enqueue(data.subarray(at, at + packetBytes));
    });
    from.on('close', () => sockets.delete(from) && enqueue());
  }

  const server = createServer({ noDelay: true }, (near) => {
    const far = connect({ port: toPort, host: '127.0.0.1', noDelay: true });
    // The TCP handshake takes one round trip.
    forward(near, far, there, performance.now() + shape.roundTripMs);
    forward(far, near, back, 0);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const timer = setInterval(() => {
    const nowMs = performance.now();
    for (const { packets } of line.isSilent ? [] : [there, back]) {
      const waitingAt = packets.findIndex(({ dueAtMs }) => dueAtMs > nowMs);
      for (const { to, bytes } of packets.splice(0, waitingAt < 0 ? packets.length : waitingAt)) {
        if (bytes === undefined) to.destroySoon();
        else to.write(bytes);
      }
    }
  }, tickMs);
  const line: SlowLine = {
    port: (server.address() as AddressInfo).port,
    isSilent: false,
    queueMsMax: 0,
    stop() {
      clearInterval(timer);
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
  return line;
}
