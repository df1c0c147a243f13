/**
 * Computes the extra retransmission delay for each peer from its round-trip time. An open stream loses nothing, so
 * resending before a receipt could have arrived only congests a slow link further.
 */
import type { NodeId } from '../../protocol/brand.ts';
import type { NeighbourFacts } from './peers/index.ts';

/** Heuristic: one round trip for the receipt, and three for TCP to repair losses on both legs of a relay. */
const roundTripCount = 4;
/** Assumed round-trip time until one is measured. */
const roundTripMsFirst = 1_000;
const lagMsMax = 10_000;

/** @param waitedFor nodes with messages still in the send queue; they get the maximum delay */
export function planLags(
  neighbours: readonly NeighbourFacts[],
  waitedFor: readonly NodeId[],
): ReadonlyMap<NodeId, number> {
  const lags = new Map<NodeId, number>();
  for (const { node, roundTripMs = roundTripMsFirst } of neighbours) {
    lags.set(node, Math.min(lagMsMax, roundTripCount * roundTripMs));
  }
  for (const node of waitedFor) lags.set(node, lagMsMax);
  return lags;
}
