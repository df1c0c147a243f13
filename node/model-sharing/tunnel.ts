/**
 * HTTP/2 inside one libp2p stream for each pair of nodes. It gives every call its own flow control and cancellation, and a
 * call needs no protocol negotiation.
 */
import type { ClientHttp2Session, IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import { Duplex, duplexPair } from 'node:stream';
import type { Stream } from '@libp2p/interface';
import type { NodeId } from '../../protocol/brand.ts';
import type { Libp2pTransport } from '../adapters/libp2p-transport-types.ts';
import { readChunks } from '../blobs/read-chunks.ts';

export type OnRequest = (stream: ServerHttp2Stream, headers: IncomingHttpHeaders, from: NodeId) => void;

/** Calls that one node may have open at another. */
const streamsMax = 16_384;
const sessionOptions = {
  // The most unread bytes that a node holds for one call.
  settings: { initialWindowSize: 256 * 1024, maxConcurrentStreams: streamsMax, enablePush: false },
  peerMaxConcurrentStreams: streamsMax,
  maxSessionMemory: 256,
  // A call withdraws its requests at all other servers, so resets are routine.
  streamResetBurst: 4 * streamsMax,
  streamResetRate: streamsMax,
};
const sessionWindowBytes = 8 * 2 ** 20;

export async function openTunnels(
  transport: Pick<Libp2pTransport, 'self' | 'openStream' | 'handleStream'>,
  meshId: string,
  onRequest: OnRequest,
) {
  const protocol = `/amp/${meshId}/models/1`;
  const sessions = new Map<NodeId, Promise<ClientHttp2Session>>();
  const sockets = new Set<Duplex>();

  function track(socket: Duplex): Duplex {
    sockets.add(socket);
    // The session's calls each report the failure.
    return socket.on('error', () => undefined).once('close', () => sockets.delete(socket));
  }

  async function serve(socket: Duplex, from: NodeId): Promise<void> {
    const { performServerHandshake } = await import('node:http2');
    if (socket.destroyed) return;
    const session = performServerHandshake(socket, sessionOptions);
    session.on('error', () => socket.destroy());
    session.on('stream', (stream, headers) => onRequest(stream as ServerHttp2Stream, headers, from));
    session.once('localSettings', () => session.destroyed || session.setLocalWindowSize(sessionWindowBytes));
  }

  async function dial(node: NodeId): Promise<Duplex> {
    if (node !== transport.self) return track(toDuplex(await transport.openStream(node, protocol)));
    const [near, far] = duplexPair();
    await serve(track(far), node);
    near.once('close', () => far.destroy());
    far.once('close', () => near.destroy());
    return track(near);
  }

  async function openSession(node: NodeId, forget: () => void): Promise<ClientHttp2Session> {
    const { connect } = await import('node:http2');
    const socket = await dial(node);
    const session = connect('http://mesh', { ...sessionOptions, createConnection: () => socket });
    for (const event of ['error', 'close', 'goaway']) session.on(event, forget);
    socket.once('close', forget);
    session.once('connect', () => session.destroyed || session.setLocalWindowSize(sessionWindowBytes));
    return session;
  }

  await transport.handleStream(protocol, (stream, from) => {
    const socket = track(toDuplex(stream));
    serve(socket, from).catch((error: Error) => socket.destroy(error));
  });
  return {
    /** @throws AmpError AMP-1314 if the node cannot be reached */
    connect(node: NodeId): Promise<ClientHttp2Session> {
      const known = sessions.get(node);
      if (known !== undefined) return known;
      const forget = () => void (sessions.get(node) === session && sessions.delete(node));
      const session = openSession(node, forget);
      session.catch(forget);
      sessions.set(node, session);
      return session;
    },
    stop() {
      for (const socket of sockets) socket.destroy(new Error('the node stops'));
    },
  };
}

export type Tunnels = Awaited<ReturnType<typeof openTunnels>>;

function toDuplex(stream: Stream): Duplex {
  const chunks = readChunks(stream);
  const fail = (error: Error) => void socket.destroy(error);
  const socket: Duplex = new Duplex({
    read() {
      chunks.next().then(({ done, value }) => (done ? fail(new Error('closed')) : socket.push(value)), fail);
    },
    writev(pieces, done) {
      if (stream.writeStatus !== 'writable') return done(new Error('closed'));
      if (stream.send(Buffer.concat(pieces.map(({ chunk }) => chunk)))) done();
      else stream.onDrain().then(() => done(), done);
    },
    destroy(error, done) {
      if (stream.status === 'open') stream.abort(error ?? new Error('closed'));
      done(error);
    },
  });
  return socket;
}
