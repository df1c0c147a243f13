/** Stands in for `node/model-sharing/tunnel.ts`: one session for each pair of nodes, which their faults delay or break. */
import type { ClientHttp2Session, OutgoingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import type { OnRequest, Tunnels } from '../../node/model-sharing/index.ts';
import type { NodeId } from '../../protocol/brand.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { NodeLife, NodeLinks } from './node-life.ts';
import { createLine } from './ordered-line.ts';
import { toReceived, VirtualStream } from './virtual-stream.ts';

interface Listener {
  readonly life: NodeLife;
  readonly onRequest: OnRequest;
}

type Session = ReturnType<typeof openSession>;

/** Returns a function that opens the tunnels of one node. */
export function createTunnelNetwork(links: NodeLinks) {
  const listeners = new Map<NodeId, Listener>();
  const sessions = new Set<Session>();

  links.watch(() => {
    for (const session of sessions) {
      if (!session.check()) sessions.delete(session);
    }
  });

  return async function openTunnels(life: NodeLife, onRequest: OnRequest): Promise<Tunnels> {
    const own = new Map<NodeId, Session>();
    listeners.set(life.peer.self, { life, onRequest });

    return {
      async connect(node) {
        if (!own.get(node)?.check()) {
          const listener = listeners.get(node);
          if (listener === undefined || !links.canReach(life, listener.life)) {
            throw new AmpError('AMP-1314', `The node ${node} cannot be reached.`);
          }
          own.set(node, openSession(links, life, listener));
          sessions.add(own.get(node)!);
        }
        return own.get(node) as unknown as ClientHttp2Session;
      },
      stop() {
        listeners.delete(life.peer.self);
        for (const session of sessions) {
          if (session.ends.includes(life)) session.close();
        }
      },
    };
  };
}

function openSession(links: NodeLinks, caller: NodeLife, { life: server, onRequest }: Listener) {
  const callerStreams = new Set<VirtualStream>();
  const serverStreams = new Set<VirtualStream>();
  let isOpen = true;

  function close(): void {
    if (!isOpen) return;
    isOpen = false;

    const finishAll = (streams: Set<VirtualStream>) => {
      for (const stream of streams) stream.finish(new Error('closed'));
    };
    caller.run(() => finishAll(callerStreams));
    server.run(() => finishAll(serverStreams));
  }

  function check(): boolean {
    if (isOpen && !links.canReach(caller, server)) close();
    return isOpen;
  }

  const openLine = (from: NodeLife, to: NodeLife) =>
    createLine(links.nowMs, (arrive) => check() && links.transmit(from, to, () => isOpen && arrive()));
  const toServer = openLine(caller, server);
  const toCaller = openLine(server, caller);

  function track(stream: VirtualStream, streams: Set<VirtualStream>): void {
    streams.add(stream);
    stream.once('close', () => streams.delete(stream));
  }

  function request(headers: OutgoingHttpHeaders, { signal }: { readonly signal?: AbortSignal } = {}) {
    if (!check()) throw new Error('closed');

    const near = new VirtualStream(toServer);
    const far = new VirtualStream(toCaller);
    near.far = far;
    far.far = near;
    track(near, callerStreams);
    signal?.addEventListener('abort', () => near.destroy(signal.reason));

    toServer(() => {
      track(far, serverStreams);
      onRequest(far as unknown as ServerHttp2Stream, toReceived(headers), caller.peer.self);
    });
    return near;
  }

  return { ends: [caller, server], request, check, close };
}
