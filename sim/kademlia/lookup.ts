/**
 * An iterative Kademlia lookup. It queries the alpha closest new contacts at a time, and ends when the k closest known
 * contacts have all answered. It advances virtual time internally, so parallel requests overlap.
 * @see Maymounkov and Mazières 2002, "Kademlia", §2.3
 */
import { ticksPerMs } from '../clock/ticks.ts';
import type { RoutingTables } from './routing-tables.ts';

/** How a peer answers lookups. */
export const answering = {
  honest: 0,
  /** Down or unresponsive: the requester waits for its timeout. */
  silent: 1,
  /** Returns only other malicious peers, as in an eclipse attack. */
  lying: 2,
} as const;

export interface LookupInit {
  /** Requests in flight at once, Kademlia's alpha. Default 3. */
  readonly alpha?: number;
  /** How many of the closest peers to find, at most k. Default k. */
  readonly count?: number;
  /** The timeout of one request. Default 1,000 ms. */
  readonly timeoutMs?: number;
  /** Called for each request, response and timeout. */
  readonly trace?: (step: LookupStep) => void;
}

export interface LookupStep {
  readonly what: 'ask' | 'answer' | 'timeout';
  /** The queried peer. */
  readonly peer: number;
  /** The time since the lookup started. */
  readonly atMs: number;
}

export interface LookupWorld {
  readonly tables: RoutingTables;
  /** By peer: one of {@link answering}. */
  readonly answering: Uint8Array;
  /** The malicious peers, sorted by key. */
  readonly attackers: readonly number[];
  /** Returns the one-way delay in ticks, or -1 for a lost packet. */
  readonly delayTicks: (from: number, to: number, isReply?: boolean) => number;
  /** By peer: 1 for a client, which asks but enters no routing table. */
  readonly isClient?: Uint8Array | undefined;
}

export interface LookupResult {
  /** Peers that answered, closest first. */
  readonly closest: readonly number[];
  /** The number of requests sent. */
  readonly requestCount: number;
  readonly timeoutCount: number;
  /** The length of the chain of answers that led to the closest peer. 0 if the querying peer already knew it. */
  readonly hops: number;
  readonly durationMs: number;
}

interface Candidate {
  readonly peer: number;
  /** Number of responses that led from the requester to this contact. */
  readonly depth: number;
  state: 'new' | 'asked' | 'answered' | 'failed';
}

interface Pending {
  readonly candidate: Candidate;
  readonly dueTick: number;
  readonly isAnswer: boolean;
}

/**
 * Runs one lookup for the target. It updates only the routing tables of the requester and of the peers that it
 * contacts.
 */
export function runLookup(
  world: LookupWorld,
  asker: number,
  targetHigh: number,
  targetLow: number,
  init: LookupInit = {},
): LookupResult {
  const { tables } = world;
  const alpha = init.alpha ?? 3;
  const wanted = init.count ?? tables.bucketSize;
  const timeoutTicks = (init.timeoutMs ?? 1000) * ticksPerMs;
  const candidates: Candidate[] = [];
  const known = new Set<number>([asker]);
  const pending: Pending[] = [];
  let nowTick = 0;
  let requestCount = 0;
  let timeoutCount = 0;

  const learn = (peers: readonly number[], depth: number) => {
    for (const peer of peers) {
      if (known.has(peer)) continue;
      known.add(peer);
      insert(candidates, { peer, depth, state: 'new' }, (a, b) =>
        tables.compare(a, b, targetHigh, targetLow),
      );
    }
  };
  const ask = (candidate: Candidate) => {
    candidate.state = 'asked';
    requestCount++;
    init.trace?.({ what: 'ask', peer: candidate.peer, atMs: nowTick / ticksPerMs });
    const there = world.delayTicks(asker, candidate.peer);
    const back = world.delayTicks(candidate.peer, asker, true);
    const isSilent = world.answering[candidate.peer] === answering.silent || there < 0 || back < 0;
    const isAnswer = !isSilent && there + back <= timeoutTicks;
    pending.push({ candidate, dueTick: nowTick + (isAnswer ? there + back : timeoutTicks), isAnswer });
  };
  /** Finds the closest unqueried contact among the `wanted` closest that have not failed. */
  const findNext = () => {
    let live = 0;
    for (const candidate of candidates) {
      if (candidate.state === 'failed') continue;
      if (candidate.state === 'new') return candidate;
      if (++live === wanted) return undefined;
    }
    return undefined;
  };
  const take = ({ candidate, isAnswer }: Pending) => {
    init.trace?.({
      what: isAnswer ? 'answer' : 'timeout',
      peer: candidate.peer,
      atMs: nowTick / ticksPerMs,
    });
    if (!isAnswer) {
      candidate.state = 'failed';
      timeoutCount++;
      tables.remove(asker, candidate.peer);
      return;
    }
    candidate.state = 'answered';
    tables.add(asker, candidate.peer);
    if (world.isClient?.[asker] !== 1) tables.add(candidate.peer, asker);
    const isLying = world.answering[candidate.peer] === answering.lying;
    const named = isLying
      ? closestAttackers(world, targetHigh, targetLow)
      : tables.closest(candidate.peer, targetHigh, targetLow, tables.bucketSize);
    learn(named, candidate.depth + 1);
  };

  learn(tables.closest(asker, targetHigh, targetLow, tables.bucketSize), 0);
  for (;;) {
    for (let next = findNext(); next !== undefined && pending.length < alpha; next = findNext()) ask(next);
    const due = takeEarliest(pending);
    if (due === undefined) break;
    nowTick = due.dueTick;
    take(due);
  }
  const answered = candidates.filter((candidate) => candidate.state === 'answered').slice(0, wanted);
  return {
    closest: answered.map((candidate) => candidate.peer),
    requestCount,
    timeoutCount,
    hops: answered[0]?.depth ?? 0,
    durationMs: nowTick / ticksPerMs,
  };
}

/** Inserts a candidate in order of distance. The lists are short, so this is faster than a tree. */
function insert(list: Candidate[], candidate: Candidate, compare: (a: number, b: number) => number): void {
  let low = 0;
  let high = list.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (compare(list[middle]!.peer, candidate.peer) < 0) low = middle + 1;
    else high = middle;
  }
  list.splice(low, 0, candidate);
}

/** Removes and returns the request that is due first. At most alpha are pending, so a linear scan is enough. */
function takeEarliest(pending: Pending[]): Pending | undefined {
  let first = 0;
  for (let i = 1; i < pending.length; i++) if (pending[i]!.dueTick < pending[first]!.dueTick) first = i;
  return pending.splice(first, 1)[0];
}

function closestAttackers(world: LookupWorld, targetHigh: number, targetLow: number): readonly number[] {
  return [...world.attackers]
    .sort((a, b) => world.tables.compare(a, b, targetHigh, targetLow))
    .slice(0, world.tables.bucketSize);
}
