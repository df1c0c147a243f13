/** An HTTP request to the agent's own node. In Node.js, `fetch` costs several times as much CPU time as `node:http`. */
import { markCause } from '../../protocol/calls/index.ts';
import { createLoopPacer } from '../../protocol/collections/loop-pacer.ts';
import type { LibraryTransport } from '../../protocol/connections/thin.ts';
import { isOfNetwork } from '../../protocol/models/reply-cause.ts';
import { Limiter } from '../calls/index.ts';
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

/**
 * A busy node accepts connections more slowly than an agent opens them, and the system resets some of those beyond its
 * backlog. So among many open requests, only a few connections wait for the node, which confirms each with status 100.
 */
export const crowdLimits = { openCount: 256, unacceptedCount: 64 };
const paceReply = createLoopPacer(globalThis.setImmediate);
/** By the node's address. */
const unaccepted = new Map<string, Limiter>();

/** @throws the errors of `fetch`. That of a lost connection is the mesh's fault. */
export function requestNode(
  { fetch: send = fetch }: { readonly fetch?: LibraryTransport['fetch'] | undefined },
  url: string,
  request: NodeRequest,
): Promise<NodeReply> {
  // A thin agent has its own `fetch`, and a test mesh replaces the global one.
  if (send !== platformFetch || http === undefined || !url.startsWith('http:')) {
    const { silenceMsMax, ...init } = request;
    const patience = silenceMsMax === undefined && withoutTimeouts;
    return send(url, { ...patience, ...init }).catch((error: unknown) => Promise.reject(markLoss(error)));
  }

  const { hostname, port } = new URL(url);
  const address = connections!.getName({ host: hostname.replace(/^\[|\]$/g, ''), port: port || 80 });
  const isCrowded = (connections!.sockets[address]?.length ?? 0) >= crowdLimits.openCount;
  const mustConnect = connections!.freeSockets[address] === undefined;
  return isCrowded && mustConnect && request.body !== null
    ? sendInTurn(url, request, address)
    : sendNow(url, request);
}

async function sendInTurn(url: string, request: NodeRequest, address: string): Promise<NodeReply> {
  const { signal = new AbortController().signal, headers, body } = request;
  const limiter = unaccepted.getOrInsertComputed(address, () => new Limiter(crowdLimits.unacceptedCount));
  const place = await limiter.enter(Infinity, signal);

  const accepted = Promise.withResolvers<void>();
  const expectation = { expect: '100-continue', 'content-length': String(Buffer.byteLength(body!)) };
  const replying = sendNow(url, { ...request, headers: { ...headers, ...expectation } }, accepted.resolve);

  await Promise.race([accepted.promise, replying]).finally(place.leave);
  return replying;
}

function sendNow(url: string, request: NodeRequest, onAccepted?: () => void): Promise<NodeReply> {
  const { method, headers, body, signal, silenceMsMax } = request;
  const explain = (cause: unknown) =>
    signal?.aborted ? signal.reason : markLoss(new TypeError('fetch failed', { cause }));

  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const sent = http!.request(url, { method, headers, agent: connections }, (reply) =>
      resolve(paceReply(toReply(reply, explain))),
    );
    const abort = () => sent.destroy();

    if (onAccepted !== undefined) sent.once('continue', onAccepted);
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
