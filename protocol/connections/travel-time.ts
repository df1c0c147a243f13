/**
 * The rule for waiting on another node: a reply may take the time for the work, plus the travel time that this file
 * derives from measured round trips. Every window for offers, bids, invitations, searches and probes uses it.
 */
import type { NodeId } from '../brand.ts';

/** A request and its reply take one round trip, and each of them may have to open a stream first. */
const exchangeRoundTrips = 3;
/** TCP, the swarm key, the choice of encryption, Noise, and the choice of a multiplexer. */
export const connectRoundTrips = 6;
/** Every time for the work includes round trips up to this, so waits within one machine or region never grow. */
const nearMs = 50;
const travelMsMax = 30_000;

/** The measured round trip to each connected node, in ms. */
export type RoundTrips = ReadonlyMap<NodeId, number>;

/** Returns the travel time of a request and its reply, in ms. Without `node`, it is that for any unconnected node. */
export function planTravelMs(roundTrips: RoundTrips | undefined, node?: NodeId): number {
  const measuredMs = node === undefined ? undefined : roundTrips?.get(node);
  const roundTripMs = measuredMs ?? estimateRoundTripMs(roundTrips);
  const count = exchangeRoundTrips + (measuredMs === undefined ? connectRoundTrips : 0);
  return roundTripMs <= nearMs ? 0 : Math.min(travelMsMax, Math.round(count * roundTripMs));
}

/** An unconnected node counts as one of the farther neighbours. The upper quartile ignores a single very slow one. */
function estimateRoundTripMs(roundTrips: RoundTrips | undefined): number {
  const sorted = [...(roundTrips?.values() ?? [])].sort((a, b) => a - b);
  return sorted[Math.floor(sorted.length * 0.75)] ?? 0;
}
