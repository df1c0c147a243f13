/**
 * The `fetch` of a thin agent's library. Its requests reach the node's HTTP API in memory, and carry the agent's real
 * address. Over loopback, all thin agents would share the quotas of the node's own machine.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { createServer, type IncomingMessage, type Server } from 'node:http';
import type { Socket } from 'node:net';
import { duplexPair } from 'node:stream';
import type { Agent } from 'undici';

export interface OwnFetch {
  readonly fetch: (url: string, init: RequestInit) => Promise<Response>;
  /** Aborts the running requests. */
  close(): void;
}

/** Further downloads wait, so that a burst of large inputs is not loaded at once. */
const blobConnectionsMax = 4;

/** @param upgrade the request that has opened the agent's WebSocket */
export function openOwnFetch(server: Server, upgrade: IncomingMessage): OwnFetch {
  const { remoteAddress, localAddress } = upgrade.socket;
  // The node must not handle a request in the scope of the handler that has made it.
  const inOwnContext = AsyncLocalStorage.snapshot();
  let opening: ReturnType<typeof open> | undefined;
  let isClosed = false;

  async function open() {
    // The bundled command has only the default export of this CommonJS module.
    const { default: undici } = await import('undici');
    // This server never listens. The real one might expect TLS.
    const inner = createServer((request, response) => server.emit('request', request, response));

    const init: Agent.Options = {
      // An LLM may think for a long time. Each request has a signal.
      headersTimeout: 0,
      bodyTimeout: 0,
      connect(_options, onConnected) {
        const [near, far] = duplexPair();
        near.on('close', () => far.destroy());
        far.on('close', () => near.destroy());
        inner.emit('connection', Object.assign(far, { remoteAddress, localAddress }));
        queueMicrotask(() => onConnected(null, near as Socket));
      },
    };
    const blobs = new undici.Agent({ ...init, connections: blobConnectionsMax });
    return { fetch: undici.fetch, blobs, others: new undici.Agent(init) };
  }

  async function send(url: string, init: RequestInit): Promise<Response> {
    if (isClosed) throw new TypeError('The connection of the agent is closed.');
    opening ??= open();
    const { fetch, blobs, others } = await opening;

    const dispatcher = new URL(url).pathname.startsWith('/blobs/') ? blobs : others;
    return fetch(url, { ...(init as object), dispatcher }) as unknown as Promise<Response>;
  }

  return {
    fetch: (url, init) => inOwnContext(send, url, init),
    close() {
      isClosed = true;
      void Promise.allSettled([
        opening?.then(({ blobs, others }) => Promise.all([blobs.destroy(), others.destroy()])),
      ]);
    },
  };
}
