/** `WebSocket` and `fetch` of a simulated program. They reach the simulated nodes and LLM servers, and nothing else. */
import type { FreshModule } from '../behaviour/index.ts';
import type { PeerWorld } from '../peers/peer-world.ts';
import type { Witness } from '../peers/sim-agent.ts';
import type { HttpNetwork } from '../services/http-network.ts';
import type { Loop } from './event-loop.ts';
import { createWholeResponses, type FetchInit, fetchVirtually, type OpenResponse } from './virtual-fetch.ts';
import { VirtualSession } from './virtual-session.ts';
import { delay } from './virtual-time.ts';

export { addressOfPlace } from './simulated-tokens.ts';

export interface VirtualNetworkComponents {
  readonly world: PeerWorld;
  readonly witness: Witness;
  readonly loop: Loop;
  readonly module: Pick<FreshModule, 'refuse'>;
  /** Without it, `fetch` reaches only files. */
  readonly http?: HttpNetwork | undefined;
  readonly openResponse?: OpenResponse;
}

/** The one-way delay between an agent and its node. */
const wayMs = 1;
/** The time of an upload or a download. */
export const transferMs = 2 * wayMs;
/** RFC 6455 §7.4.1 */
const closeCodes = { done: 1000, lost: 1006, refused: 1008 };
const states = { CONNECTING: 0, OPEN: 1, CLOSING: 2, CLOSED: 3 };

const modelRoutes = /^\/(v1\/|shared-models)/;

const noModels = Buffer.from(
  'No LLM is shared. Give testMesh the option `llm`, or call `mesh.shareModel`. In a scenario, add `modelServers`.',
);

export function createVirtualNetwork(parts: VirtualNetworkComponents) {
  const { world, witness, loop, module, http, openResponse = createWholeResponses(loop) } = parts;
  const { blobs } = world;
  /** The node index of each open socket. */
  const sockets = new Map<Socket, number>();
  let hasMoved = false;

  function findPlace(call: string, url: URL): number {
    const place = Number(/^n(\d+)\.invalid$/.exec(url.host)?.[1]);
    if (place < world.places.length) return place;
    return module.refuse(
      `${call}(${url.origin})`,
      'a simulated program can connect only to `context.nodes` and `context.model(name)`',
    );
  }

  class Socket {
    readyState = states.CONNECTING;
    readonly #program = loop.current;
    /** The process that has opened the socket. */
    readonly owner = world.machines?.agentsOf(this.#program);
    readonly #place: number;
    readonly #listeners = new Map<string, ((event: object) => void)[]>();
    #session: VirtualSession | undefined;

    constructor(url: string) {
      const place = findPlace('WebSocket', new URL(url));
      this.#place = place;
      this.#atNode(() => this.#open(place));
    }

    addEventListener(type: string, listener: (event: object) => void): void {
      this.#listeners.set(type, [...(this.#listeners.get(type) ?? []), listener]);
    }

    send(text: string): void {
      if (this.readyState === states.OPEN) this.#atNode(() => this.#session?.receive(text));
    }

    close(code = closeCodes.lost, reason = ''): void {
      if (this.readyState >= states.CLOSING) return;
      this.readyState = states.CLOSING;
      this.#atNode(() => this.end(code, reason));
    }

    /** Closes the socket from the node's side. */
    end(code: number, reason = ''): void {
      if (this.readyState === states.CLOSED) return;
      this.readyState = states.CLOSED;
      sockets.delete(this);
      this.#session?.end(code === closeCodes.done);
      this.#session = undefined;
      this.#emit('close', { code, reason });
    }

    #open(place: number): void {
      const { peer } = world.places[place]!;
      if (peer === undefined || this.owner?.isDead || this.readyState !== states.CONNECTING) {
        return this.end(closeCodes.lost);
      }
      this.readyState = states.OPEN;
      sockets.set(this, place);
      hasMoved ||= world.places[this.#program]?.peer === undefined;
      this.#session = new VirtualSession({
        world,
        witness,
        peer,
        place,
        program: this.#program,
        send: (data) => this.#whenNodeRuns(() => this.#emit('message', { data })),
        close: (reason) => this.end(closeCodes.refused, reason),
      });
      this.#emit('open', {});
    }

    #atNode(action: () => void): void {
      world.kernel.schedule(world.nowMs + wayMs, () => this.#whenNodeRuns(action));
    }

    #whenNodeRuns(action: () => void): void {
      const node = world.machines?.nodeOf(this.#place);
      if (node === undefined || node.isDead) action();
      else node.run(action);
    }

    #emit(type: string, event: object): void {
      const tell = (): void => {
        for (const listener of this.#listeners.get(type) ?? []) listener(event);
      };
      if (!this.owner?.isDead) loop.after(wayMs, tell, this.#program);
    }
  }

  function fetch(address: string | URL | Request, init: FetchInit = {}) {
    const url = new URL(typeof address === 'object' && 'url' in address ? address.url : address);
    const isModelRoute = modelRoutes.test(url.pathname) || !url.host.startsWith('n');
    if (isModelRoute && http?.hosts.has(url.host)) {
      const send = http.send.bind(http, loop.current);
      return fetchVirtually({ loop, send, openResponse }, url, init);
    }

    const { method, body } = init;
    const place = findPlace('fetch', url);
    return delay(loop, transferMs, () => {
      if (isModelRoute) return respond(404, noModels);

      const { status, bytes } = transfer(
        place,
        url.pathname,
        method === 'PUT' ? (body as Uint8Array) : undefined,
      );
      return respond(status, bytes);
    });
  }

  function transfer(place: number, path: string, upload: Uint8Array | undefined) {
    if (world.places[place]!.peer === undefined) return { status: 503 };
    if (upload !== undefined) blobs.set(path, new Uint8Array(upload));
    return { status: blobs.has(path) ? 200 : 404, bytes: blobs.get(path) };
  }

  function respond(status: number, bytes: Uint8Array = Buffer.from(`status ${status}`)) {
    return {
      status,
      ok: status === 200,
      headers: { get: () => null },
      text: () => loop.settle(() => new TextDecoder().decode(bytes)),
      bytes: () => loop.settle(() => new Uint8Array(bytes)),
    };
  }

  /** Closes the sockets of a crashed node, and of agents that have crashed with it. */
  function crashed(place: number): void {
    for (const [socket, at] of sockets) if (at === place || socket.owner?.isDead) socket.end(closeCodes.lost);
  }
  world.machines?.onChange((place, change) => change === 'crashed' && crashed(place));

  return {
    globals: { WebSocket: Object.assign(Socket, states) as object, fetch },
    transfer,
    crashed,
    hasMoved: () => hasMoved,
  };
}
