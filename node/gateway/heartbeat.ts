/**
 * Ends the socket of an agent that has gone without a word. The operating system notices within 20 s that the machine of
 * an idle agent is off. Pings notice the rest, and take longer: a program that waits for its model may answer none.
 */
import type { Socket } from 'node:net';
import type { WebSocket } from 'ws';

/** Node probes ten times after this, a second apart. */
const probeAfterMs = 10_000;
/** Silence is counted in looks, so the time in which this process stood still does not count. */
const looksMax = 8;
/** On loopback the end of a program closes its socket; only a tunnel or a frozen program falls silent. */
const loopbackFactor = 10;

export function watchHeartbeat(socket: WebSocket, wire: Socket, silenceMs = 120_000): void {
  const isLocal = /^(::1$|(::ffff:)?127\.)/.test(wire.remoteAddress ?? '');
  let bytesRead = 0;
  let silentLooks = 0;
  wire.setKeepAlive(true, probeAfterMs);
  const timer = setInterval(
    () => {
      silentLooks = wire.bytesRead > bytesRead || socket.isPaused ? 0 : silentLooks + 1;
      bytesRead = wire.bytesRead;
      if (silentLooks >= looksMax) socket.terminate();
      else if (silentLooks === looksMax / 2) socket.ping();
    },
    Math.min(2 ** 30, ((isLocal ? loopbackFactor : 1) * silenceMs) / looksMax),
  );
  socket.on('close', () => clearInterval(timer));
}
