/** This machine's zone. The leader reads it in every turn, and labels rarely change. */
import type { PeerCore } from '../core/index.ts';

const prefix = 'zone=';
const ageMsMax = 10_000;

export function cacheZone(
  { clock }: PeerCore,
  listLabels?: () => readonly string[],
): () => string | undefined {
  let zone: string | undefined;
  let readAtMs = -Infinity;

  return () => {
    if (clock.nowMs() - readAtMs < ageMsMax) return zone;
    readAtMs = clock.nowMs();
    zone = listLabels?.()
      .find((label) => label.startsWith(prefix))
      ?.slice(prefix.length);
    return zone;
  };
}
