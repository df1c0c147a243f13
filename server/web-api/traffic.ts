/** Counts messages between pairs of agents at this node, only while a viewer is connected. */

import type { Observability } from '../../node/observability/index.ts';
import { evictOldest } from '../../protocol/collections/bounded.ts';

export type Traffic = ReturnType<typeof watchTraffic>;

const windowSeconds = 120;
/** More lines than these show nothing. */
const pairsMax = 50;

export function watchTraffic({ peer, journal }: Observability) {
  /** The second in which each pair last spoke, the oldest first. */
  const pairs = new Map<string, number>();
  const counts = new Map<number, number>();
  const second = () => Math.floor(peer.nowMs() / 1_000);
  let since = 0;
  let lookedAt = 0;
  let stop: (() => void) | undefined;

  function look(): void {
    lookedAt = second();
    for (const at of counts.keys()) if (at < lookedAt - windowSeconds) counts.delete(at);
    if (stop !== undefined) return;
    since = lookedAt;
    stop = peer.trail.watch(({ from, to, space }) => {
      const at = second();
      if (at - lookedAt > windowSeconds) stop = void stop?.();
      counts.set(at, (counts.get(at) ?? 0) + 1);
      const hearer = typeof to === 'string' ? to : journal.find(space)?.asker;
      if (hearer === undefined || hearer === from) return;
      const pair = from < hearer ? `${from} ${hearer}` : `${hearer} ${from}`;
      pairs.delete(pair);
      pairs.set(pair, at);
      evictOldest(pairs, pairsMax);
    });
  }

  return {
    pairs(): readonly (readonly string[])[] {
      look();
      return [...pairs].flatMap(([pair, at]) => (at < lookedAt - windowSeconds ? [] : [pair.split(' ')]));
    },
    rates(): readonly number[] {
      look();
      const length = Math.min(windowSeconds, lookedAt - since);
      return Array.from({ length }, (_, at) => counts.get(lookedAt - length + at) ?? 0);
    },
  };
}
