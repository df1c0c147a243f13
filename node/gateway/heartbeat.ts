/**
 * Closes the socket of an agent that has disappeared. TCP keep-alive detects within 20 s that an idle agent's machine
 * is off. WebSocket pings detect other failures, with a longer timeout because a program blocked on its LLM may not
 * reply.
 */
import type { Socket } from 'node:net';
import type { WebSocket } from 'ws';

/** Idle time before TCP keep-alive starts. Node.js then sends ten probes, one second apart. */
const probeAfterMs = 10_000;
/** The idle timeout is counted in checks, so that pauses of this process do not count. */
const silentChecksMax = 8;
/**
 * Timeout multiplier on loopback, where an exiting program closes its socket and only tunnels or frozen programs hang.
 */
const loopbackFactor = 10;

export function watchHeartbeat(socket: WebSocket, wire: Socket, silenceMs = 120_000): void {
  const isLocal = /^(::1$|(::ffff:)?127\.)/.test(wire.remoteAddress ?? '');
  let bytesRead = 0;
  let silentChecks = 0;
  wire.setKeepAlive(true, probeAfterMs);
  const timer = setInterval(
    () => {
      silentChecks = wire.bytesRead > bytesRead || socket.isPaused ? 0 : silentChecks + 1;
      bytesRead = wire.bytesRead;
      if (silentChecks >= silentChecksMax) socket.terminate();
      else if (silentChecks === silentChecksMax / 2) socket.ping();
    },
    Math.min(2 ** 30, ((isLocal ? loopbackFactor : 1) * silenceMs) / silentChecksMax),
  );
  socket.on('close', () => clearInterval(timer));
}
