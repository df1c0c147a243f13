/**
 * Ports for servers that start later or restart. A port that the system has chosen is safe only while its server listens:
 * afterwards, any outgoing connection or `listen(0)` can take it.
 */
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type Server } from 'node:net';

/** The ports and their locks lie below the ephemeral range and that of `findFreePorts`. */
const firstPort = 12_000;
const portCount = 4_000;

export interface ReservedPort {
  readonly port: number;
  release(): void;
}

/** Returns a free port that no other test gets until it is released or this process ends. A second port is its lock. */
export async function reservePort(): Promise<ReservedPort> {
  const offset = randomInt(portCount);

  for (let step = 0; step < portCount; step++) {
    const port = firstPort + ((offset + step) % portCount);
    const lock = await listenIfFree(port + portCount);
    if (lock === undefined) continue;

    const probe = await listenIfFree(port);
    if (probe === undefined) {
      lock.close();
      continue;
    }

    await once(probe.close(), 'close');
    lock.unref();
    return { port, release: () => void lock.close() };
  }

  throw new Error(`All ${portCount} ports from ${firstPort} are in use.`);
}

async function listenIfFree(port: number): Promise<Server | undefined> {
  const server = createServer((socket) => socket.destroy()).listen(port, '127.0.0.1');
  try {
    await once(server, 'listening');
    return server;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EADDRINUSE') return undefined;
    throw error;
  }
}
