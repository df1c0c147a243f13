/** An HTTP request to the agent's own node. In Node.js, `fetch` costs several times as much CPU time as `node:http`. */
import { markCause } from '../../protocol/calls/index.ts';
import type { LibraryTransport } from '../../protocol/connections/thin.ts';
import { isOfNetwork } from '../../protocol/models/reply-cause.ts';
import { withoutTimeouts } from './patient-dispatcher.ts';

/** The part of a `Response` that the callers read. */
export interface NodeReply extends Pick<Response, 'ok' | 'status' | 'statusText' | 'text' | 'bytes'> {
  readonly headers: Pick<Headers, 'get'> & Iterable<[string, string]>;
  readonly body: AsyncIterable<Uint8Array> | null;
}

export interface NodeRequest {
  readonly method: string;
  readonly headers: Record<string, string>;
  readonly body: string | Uint8Array<ArrayBuffer> | null;
  readonly signal?: AbortSignal;
  /** How long the node may stay silent. With `fetch`, any value stands for its own limit. @default no limit */
  readonly silenceMsMax?: number;
}

type IncomingMessage = import('node:http').IncomingMessage;

const platformFetch = globalThis.fetch;
const http = globalThis.process?.getBuiltinModule?.('node:http');
/** A node of release 0.13.0 closes an idle connection after 5 s, and says so in a header that the agent obeys. */
const connections = http && new http.Agent({ keepAlive: true, timeout: 30_000, maxFreeSockets: 4_096 });

/** @throws the errors of `fetch`. That of a lost connection is the mesh's fault. */
export function requestNode(
  { fetch: send = fetch }: { readonly fetch?: LibraryTransport['fetch'] | undefined },
  url: string,
  { silenceMsMax, ...init }: NodeRequest,
): Promise<NodeReply> {
  // A thin agent has its own `fetch`, and a test mesh replaces the global one.
  if (send !== platformFetch || http === undefined || !url.startsWith('http:')) {
    const patience = silenceMsMax === undefined && withoutTimeouts;
    return send(url, { ...patience, ...init }).catch((error: unknown) => Promise.reject(markLoss(error)));
  }

  const { method, headers, body, signal } = init;
  const explain = (cause: unknown) =>
    signal?.aborted ? signal.reason : markLoss(new TypeError('fetch failed', { cause }));

  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const sent = http.request(url, { method, headers, agent: connections }, (reply) =>
      resolve(toReply(reply, explain)),
    );
    const abort = () => sent.destroy();

    if (silenceMsMax !== undefined) sent.setTimeout(silenceMsMax, abort);
    signal?.addEventListener('abort', abort);
    sent.on('close', () => signal?.removeEventListener('abort', abort));
    sent.on('error', (error) => reject(explain(error))).end(body ?? undefined);
  });
}

const markLoss = (error: unknown) => (isOfNetwork(error) ? markCause(error, { fault: 'mesh' }) : error);

function toReply(reply: IncomingMessage, explain: (cause: unknown) => unknown): NodeReply {
  const headers = reply.headers as Record<string, string>;

  async function* read(): AsyncGenerator<Buffer> {
    try {
      yield* reply;
    } catch (error) {
      throw explain(error);
    }
  }
  const bytes = async () => Buffer.concat(await Array.fromAsync(read()));

  return {
    ok: reply.statusCode! < 300,
    status: reply.statusCode!,
    statusText: reply.statusMessage!,
    headers: {
      get: (name) => headers[name] ?? null,
      [Symbol.iterator]: () => Object.entries(headers).values(),
    },
    body: { [Symbol.asyncIterator]: read },
    bytes,
    text: async () => String(await bytes()),
  };
}
