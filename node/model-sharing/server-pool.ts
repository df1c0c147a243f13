/**
 * The servers that may get one caller's calls of one model. A call compares only a few of them.
 *
 * Calls that begin with the same long text go to the same servers, which then keep it in their prefix caches. All nodes
 * agree on those without a message. A call takes the first of them whose load is not far above the mean.
 * @see Thaler and Ravishankar 1998 (rendezvous hashing); Mirrokni et al. 2018, "Consistent hashing with bounded loads"
 */
import { hash } from 'node:crypto';
import { BoundedCache } from '../../protocol/collections/bounded-cache.ts';
import type { CatalogEntry } from './catalog.ts';
import type { InferenceRequest } from './inference-request.ts';
import { type createServerStates, keyOf } from './server-states.ts';

type ServerStates = ReturnType<typeof createServerStates>;

/** In a larger pool, a call compares its own servers with a few random ones. */
export const smallPoolMax = 8;
export const sampleSize = 3;
/** A shorter text is read again in no time. */
const openingChars = 2_000;
const homesMax = 12;
const openingsMax = 10_000;
/** A home may have this many times the mean load, and so many calls more. */
const loadBound = { factor: 1.5, calls: 2 };
const meanFreshMs = 250;

export class ServerPool {
  readonly #servers: readonly CatalogEntry[];
  readonly #states: ServerStates;
  readonly #byKey: ReadonlyMap<string, CatalogEntry>;
  readonly #homes = new BoundedCache<string, readonly CatalogEntry[]>(openingsMax);
  #seeds: readonly number[] | undefined;
  #mean = { load: 0, atMs: -Infinity };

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
  findHome({ task, turns }: InferenceRequest): string | undefined {
    const first = turns[0]?.text ?? '';
    const opening = JSON.stringify(task) + (first.length > openingChars ? first.slice(0, openingChars) : '');
    if (this.#servers.length < 2 || opening.length < openingChars) return undefined;

    const { loadOf, slotsOf, isResting, isAvoided } = this.#states;
    const loadMax = loadBound.factor * this.#readMean();
    const digest = hash('sha1', opening);
    const home = this.#homes
      .get(digest, () => this.#rank(toSeed(digest)))
      .find((server) => {
        const hasRoom =
          loadOf(server) < Math.min(Math.max(1, loadMax), loadMax + loadBound.calls / slotsOf(server));
        return hasRoom && !isResting(server) && !isAvoided(server);
      });
    return home && keyOf(home);
  }

  #rank(opening: number): readonly CatalogEntry[] {
    this.#seeds ??= this.#servers.map((server) => toSeed(hash('sha1', keyOf(server))));
    return this.#seeds
      .map((seed, at) => ({ rank: mix(seed ^ opening), server: this.#servers[at]! }))
      .sort((a, b) => b.rank - a.rank)
      .slice(0, homesMax)
      .map(({ server }) => server);
  }

  #readMean(): number {
    if (Date.now() - this.#mean.atMs > meanFreshMs) {
      const total = this.#servers.reduce((sum, server) => sum + this.#states.loadOf(server), 0);
      this.#mean = { load: total / this.#servers.length, atMs: Date.now() };
    }
    return this.#mean.load;
  }
}

const toSeed = (digest: string) => Number.parseInt(digest.slice(0, 8), 16);

/** Mixes the bits of a hash. Otherwise the highest bits alone would rank the servers. */
function mix(value: number): number {
  const half = Math.imul(value ^ (value >>> 16), 0x45d9f3b);
  return Math.imul(half ^ (half >>> 16), 0x45d9f3b);
}
