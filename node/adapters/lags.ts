/**
 * How much later than usual the answer to a letter may come. A stream loses nothing while it lasts, so a letter that is
 * sent again before its answer can be there only fills a slow link further.
 */
import type { NodeId } from '../../protocol/brand.ts';
import type { NeighbourFacts } from './peers/index.ts';

/** Judgement: one for the answer, and three for TCP to repair losses on both legs of a relay. */
const roundTripCount = 4;
/** Until one is measured. */
const roundTripMsFirst = 1_000;
const lagMsMax = 10_000;

/** @param waitedFor nodes whose earlier messages have not left yet */
export function planLags(
  neighbours: readonly NeighbourFacts[],
  waitedFor: readonly NodeId[],
): ReadonlyMap<NodeId, number> {
  const lags = new Map<NodeId, number>();
  for (const { node, roundTripMs = roundTripMsFirst } of neighbours)
    lags.set(node, Math.min(lagMsMax, roundTripCount * roundTripMs));
  for (const node of waitedFor) lags.set(node, lagMsMax);
  return lags;
}
