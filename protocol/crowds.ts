/** What a node does for its agents so that the cost of a crowd grows linearly. */

/** The most hits of one brief search. This many take about 2 MB, half of what a node buffers for an agent. */
export const briefHitsMax = 5_000;

/** The items in one page of a list, and the DIDs that one query may name. */
export const pageItemsMax = 1_000;

/**
 * In the `ext` of an `accept` or an `invite`: the sender is in this space only for a vote. In a large space, its node
 * leaves out the list of members, the other voters and the certificate, each of which grows with the space.
 */
export const voteOnlyMark = 'amp/vote-only';

/** A space with more members is large. */
export const smallSpaceMax = 16;

/** The time to add to a wait for this many replies, because one agent signs, sends and reads them in turn. */
export function crowdDelayMs(replyCount: number): number {
  return 20 * Math.max(0, replyCount - smallSpaceMax);
}
