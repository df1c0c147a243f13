/**
 * The servers that may get one caller's calls of one model. A call compares only a few of them.
 *
 * Calls that begin with the same long text go to the same servers, which then keep it in their prefix caches. All nodes
 * agree on those without a message. A server's share of the openings grows with its slots, and falls with its load. So a
 * full server always gives the same few openings away, and keeps the others cached. A server whose load is far above the
 * mean gets none.
 * @see Schindelhauer and Schomaker 2005, "Weighted distributed hash tables" (weighted rendezvous hashing)
 * @see Mirrokni et al. 2018, "Consistent hashing with bounded loads"
 */
import { hash } from 'node:crypto';
import { BoundedCache } from '../../protocol/collections/bounded-cache.ts';
import type { CatalogEntry } from './catalog.ts';
import type { InferenceRequest } from './inference-request.ts';
import { type createServerStates, keyOf } from './server-states.ts';

type ServerStates = ReturnType<typeof createServerStates>;

interface Home {
  readonly server: CatalogEntry;
  /** From an opening. It is the same at every node. */
  readonly distance: number;
}

interface Means {
  readonly load: number;
  /** Of the servers that have reported recently. */
  readonly heard: { readonly load: number; readonly slots: number };
  readonly atMs: number;
}

/** In a larger pool, a call compares its own servers with a few random ones. */
export const smallPoolMax = 8;
export const sampleSize = 3;
/** A shorter text is read again in no time. */
const openingChars = 2_000;
const homesMax = 12;
const openingsMax = 10_000;
/** A home may have this many times the mean load, and so many calls more. */
const loadBound = { factor: 1.5, calls: 2 };
/** A server's weight halves when a further third of its slots fills. From `ampmesh bench pool`, on unequal GPUs. */
const loadAversion = 2;
const meanFreshMs = 250;

export class ServerPool {
  readonly #servers: readonly CatalogEntry[];
  readonly #states: ServerStates;
  readonly #byKey: ReadonlyMap<string, CatalogEntry>;
  readonly #homes = new BoundedCache<string, readonly Home[]>(openingsMax);
  #seeds: readonly number[] | undefined;
  #means: Means | undefined;

  constructor(servers: readonly CatalogEntry[], states: ServerStates) {
    this.#servers = servers;
    this.#states = states;
    this.#byKey = new Map(servers.map((server) => [keyOf(server), server]));
  }

  /** The servers with these keys, and a few others. */
  draw(keys: Iterable<string>): readonly CatalogEntry[] {
    const servers = this.#servers;
    if (servers.length <= smallPoolMax) return servers;

    const own = Iterator.from(keys).flatMap((key) => [this.#byKey.get(key) ?? []].flat());
    const drawn = Array.from(
      { length: sampleSize },
      () => servers[Math.floor(Math.random() * servers.length)]!,
    );
    return [...new Set([...own, ...drawn])];
  }

  has(key: string): boolean {
    return this.#byKey.has(key);
  }

  /** The key of the server that should have the request's opening cached. There is none if all of those are overloaded. */
  findHome(request: InferenceRequest): string | undefined {
    const opening = readOpening(request);
    if (this.#servers.length < 2 || opening.length < openingChars) return undefined;

    const { loadOf, slotsOf, isResting, isAvoided } = this.#states;
    const loadMax = loadBound.factor * this.#readMeans().load;
    const digest = hash('sha1', opening);
    const home = this.#homes
      .get(digest, () => this.#rank(toSeed(digest)))
      .map(({ server, distance }) => ({ server, cost: distance / this.#weigh(server) }))
      .sort((a, b) => a.cost - b.cost)
      .find(({ server }) => {
        const hasRoom =
          loadOf(server) < Math.min(Math.max(1, loadMax), loadMax + loadBound.calls / slotsOf(server));
        return hasRoom && !isResting(server) && !isAvoided(server);
      });
    return home && keyOf(home.server);
  }

  #rank(opening: number): readonly Home[] {
    this.#seeds ??= this.#servers.map((server) => toSeed(hash('sha1', keyOf(server))));
    return this.#seeds
      .map((seed, at) => ({ server: this.#servers[at]!, distance: toDistance(seed ^ opening) }))
      .sort((a, b) => a.distance - b.distance)
      .slice(0, homesMax);
  }

  /** A server without a recent report counts as an average one. If it seemed idle, each node would prefer other servers. */
  #weigh(server: CatalogEntry): number {
    const { stateOf, loadOf, slotsOf, isHeard } = this.#states;
    const { heard } = this.#readMeans();
    const slots = stateOf(server).heardAtMs === 0 ? heard.slots : slotsOf(server);
    const load = isHeard(server) ? loadOf(server) : heard.load;
    return slots * Math.exp(-loadAversion * load);
  }

  #readMeans(): Means {
    if (this.#means !== undefined && Date.now() - this.#means.atMs <= meanFreshMs) return this.#means;

    const { loadOf, slotsOf, isHeard } = this.#states;
    const heard = this.#servers.filter(isHeard);
    this.#means = {
      load: meanOf(this.#servers, loadOf),
      heard: {
        load: meanOf(heard, loadOf),
        slots: meanOf(heard.length > 0 ? heard : this.#servers, slotsOf),
      },
      atMs: Date.now(),
    };
    return this.#means;
  }
}

/** The instructions, and the start of the first message if that is the longer text, such as a document. */
function readOpening({ task, turns }: InferenceRequest): string {
  const instructions = JSON.stringify(task);
  const first = turns[0]?.text ?? '';
  const isFirstLong = first.length > Math.max(openingChars, instructions.length);
  return isFirstLong ? instructions + first.slice(0, openingChars) : instructions;
}

function meanOf(servers: readonly CatalogEntry[], read: (server: CatalogEntry) => number): number {
  return servers.reduce((sum, server) => sum + read(server), 0) / Math.max(1, servers.length);
}

const toSeed = (digest: string) => Number.parseInt(digest.slice(0, 8), 16);

/** Exponentially distributed, so that a server's share of the openings is proportional to its weight. */
function toDistance(seed: number): number {
  const half = Math.imul(seed ^ (seed >>> 16), 0x45d9f3b);
  const mixed = Math.imul(half ^ (half >>> 16), 0x45d9f3b);
  return -Math.log(((mixed >>> 0) + 0.5) / 2 ** 32);
}
