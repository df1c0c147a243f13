/** Persists previously connected nodes and their addresses, so that the node can reconnect after a restart. */
import type { NodeId } from '../../../protocol/brand.ts';
import { isDid } from '../../../protocol/identity/did.ts';
import type { Clock, Store } from '../../../protocol/ports.ts';

const knownPeersBucket = 'known-peers';
/** The oldest entries are evicted first. Heuristic: more than a node ever dials, and 256 KiB on disk. */
const peersMax = 1_000;
const addressesMax = 8;

export interface KnownPeer {
  readonly node: NodeId;
  /** Multiaddrs, as text. */
  readonly addresses: readonly string[];
  readonly seenAtMs: number;
}

export interface KnownPeers {
  /** Lists the known peers, most recently seen first. */
  list(): readonly KnownPeer[];
  /** Stores a peer. After the first, peers wait for {@link flush}, because each commit waits for the disk. */
  remember(node: NodeId, addresses: readonly string[]): void;
  /** Stores the waiting peers. Call it every second. */
  flush(): void;
}

export function createKnownPeers({
  store,
  clock,
}: {
  readonly store: Store;
  readonly clock: Pick<Clock, 'nowMs'>;
}): KnownPeers {
  const waiting = new Map<NodeId, Omit<KnownPeer, 'node'>>();
  let hasJustWritten = false;

  function list(): readonly KnownPeer[] {
    const rows = store.scan(knownPeersBucket, '', '', peersMax + 1);
    const peers = rows.flatMap(({ key, value }) => readPeer(key, value) ?? []);
    return peers.sort((a, b) => b.seenAtMs - a.seenAtMs);
  }

  function flush(): void {
    hasJustWritten = waiting.size > 0;
    if (!hasJustWritten) return;
    const rows = [...waiting].slice(-peersMax);
    const forgotten = list()
      .filter((peer) => !waiting.has(peer.node))
      .slice(peersMax - rows.length);
    waiting.clear();
    store.commit([
      ...rows.map(([key, row]) => ({ bucket: knownPeersBucket, key, value: JSON.stringify(row) })),
      ...forgotten.map((peer) => ({ bucket: knownPeersBucket, key: peer.node, value: null })),
    ]);
  }

  return {
    list,
    flush,
    remember(node, addresses) {
      if (addresses.length === 0) return;
      waiting.set(node, { addresses: addresses.slice(0, addressesMax), seenAtMs: clock.nowMs() });
      if (!hasJustWritten) flush();
    },
  };
}

/** Returns `undefined` for an outdated or corrupt row. The peer will be discovered again. */
function readPeer(key: string, value: unknown): KnownPeer | undefined {
  if (!isDid(key) || typeof value !== 'string') return undefined;
  try {
    const row = JSON.parse(value) as { addresses?: unknown; seenAtMs?: unknown };
    const { addresses, seenAtMs } = row;
    if (!Array.isArray(addresses) || typeof seenAtMs !== 'number') return undefined;
    return { node: key, addresses: addresses.filter((address) => typeof address === 'string'), seenAtMs };
  } catch {
    return undefined;
  }
}
