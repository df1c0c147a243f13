/**
 * Kademlia's node lookup with early termination: it stops once the `count` closest known nodes have replied. kad-dht's
 * own lookup always continues to twenty, which takes three times as many messages when three nodes are needed.
 * @see Maymounkov and Mazières 2002, Kademlia, section 2.3
 */
import type { PeerId } from '@libp2p/interface';
import { compareBytes } from '../../protocol/bytes.ts';

/** Kademlia's alpha: the number of concurrent requests. */
const parallelMax = 3;
/** Maximum number of nodes queried per lookup. Each step halves the distance, so even 2^32 nodes need fewer. */
const askedMax = 64;
/** Maximum number of peers taken from one reply. Honest nodes return twenty. */
const namedMax = 32;

export interface LookupComponents {
  readonly self: PeerId;
  /** Whether this node is only a client of the DHT, and so never among the closest. */
  readonly isClient?: boolean;
  /** Returns a peer's 32-byte position in the key space. */
  readonly placeOf: (peer: PeerId) => Uint8Array;
  /** The closest peers in this node's routing table. */
  readonly known: readonly PeerId[];
  /** Asks a peer for the closest peers that it knows. Rejects if the peer does not reply. */
  readonly ask: (peer: PeerId, signal: AbortSignal) => Promise<readonly PeerId[]>;
}

export interface Lookup {
  /** Up to `count` peers, including this node, closest first. */
  readonly peers: readonly PeerId[];
  /** Each peer's XOR distance from the target, 32 bytes. */
  readonly distances: readonly Uint8Array[];
  /** Number of requests plus replies. */
  readonly messageCount: number;
  /** In the order of the requests. */
  readonly asked: readonly Candidate[];
}

interface Candidate {
  readonly peer: PeerId;
  readonly distance: Uint8Array;
  /** The peer that named it, unless it comes from the routing table. */
  readonly from: PeerId | undefined;
  readonly hop: number;
  state: 'new' | 'asked' | 'answered' | 'failed';
}

export interface LookupInit {
  /** 32 bytes. */
  readonly target: Uint8Array;
  readonly count: number;
  /** If at least `count` nodes are known, only this many of the closest must reply. Default: all of them. */
  readonly askedCount?: number | undefined;
  readonly signal: AbortSignal;
}

/** Finds the `count` nodes closest to `target`. This node is a candidate too, unless it is a client. */
export async function findClosest(
  components: LookupComponents,
  { target, count, askedCount: requiredCount = count, signal }: LookupInit,
): Promise<Lookup> {
  const { self, known, placeOf, ask } = components;
  const candidates = new Map<string, Candidate>();
  const running = new Set<Promise<void>>();
  const stop = new AbortController();
  const together = AbortSignal.any([signal, stop.signal]);
  const asked: Candidate[] = [];
  let answeredCount = 0;

  function add(peers: readonly PeerId[], source?: Candidate): void {
    for (const peer of peers.slice(0, namedMax)) {
      const name = peer.toString();
      if (candidates.has(name)) continue;
      const distance = placeOf(peer).map((byte, at) => byte ^ target[at]!);
      candidates.set(name, { peer, distance, from: source?.peer, hop: (source?.hop ?? 0) + 1, state: 'new' });
    }
  }

  /** Returns the closest candidates that have not failed. */
  function closest(): readonly Candidate[] {
    return [...candidates.values()]
      .filter(({ state }) => state !== 'failed')
      .sort((a, b) => compareBytes(a.distance, b.distance))
      .slice(0, count);
  }

  /** Returns the candidates that must reply before the lookup ends. */
  function wanted(): readonly Candidate[] {
    const all = closest();
    return all.length < count ? all : all.slice(0, requiredCount);
  }

  async function askOne(candidate: Candidate): Promise<void> {
    candidate.state = 'asked';
    asked.push(candidate);
    try {
      const closer = await ask(candidate.peer, together);
      candidate.state = 'answered';
      answeredCount += 1;
      add(closer, candidate);
    } catch {
      // Dead nodes are expected. The next closest candidate takes this one's place.
      candidate.state = 'failed';
    }
  }

  add([self, ...known]);
  candidates.get(self.toString())!.state = components.isClient === true ? 'failed' : 'answered';
  try {
    for (;;) {
      signal.throwIfAborted();
      const next = wanted().find(({ state }) => state === 'new');
      if (next !== undefined && running.size < parallelMax && asked.length < askedMax) {
        const asking = askOne(next).finally(() => running.delete(asking));
        running.add(asking);
      } else if (running.size === 0 || wanted().every(({ state }) => state === 'answered')) break;
      else await Promise.race(running);
    }
  } finally {
    stop.abort(new Error('the lookup is over'));
  }
  const required = wanted();
  const found = closest().filter(
    (candidate) => candidate.state === 'answered' || !required.includes(candidate),
  );
  return {
    peers: found.map(({ peer }) => peer),
    distances: found.map(({ distance }) => distance),
    messageCount: asked.length + answeredCount,
    // A copy, because the open requests are about to fail.
    asked: asked.map((candidate) => ({ ...candidate })),
  };
}
