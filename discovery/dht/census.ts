/**
 * A census is a query for all workers with a skill of one name. The holders of the name's bucket return their records,
 * and list the nodes whose records they had no room for. Those nodes are then asked for their own. The cost follows the
 * number of workers, so a census has no budget.
 */
import type { NodeId } from '../../protocol/brand.ts';
import { discoveryLimits } from '../limits.ts';
import { type SearchQuery, skillTagOf } from '../query.ts';
import { nameBuckets, ownBucket } from './bucket-keys.ts';
import { dhtDefaults } from './dht-settings.ts';
import {
  type BucketFacts,
  type Census,
  type DhtQuery,
  poolMax,
  type Search,
  type Skill,
} from './query-state.ts';

export function openCensus({ limit = 0, filter }: SearchQuery, skillCount: number): Census | undefined {
  if (limit < poolMax || skillCount !== 1 || skillTagOf(filter) === undefined) return undefined;
  return { bucket: nameBuckets(filter)[0]!, unasked: new Set(), listed: 'unknown', hasOverflowed: false };
}

/** Takes the list of nodes from a holder's reply. */
export function noteHolder(ask: DhtQuery, search: Search, reply: BucketFacts): void {
  const { census } = ask;
  if (census?.bucket !== search.bucket || search.ring > 0 || search.isPage) return;

  const { refusedNodes, isFull } = reply;
  if (refusedNodes === undefined) {
    census.hasOverflowed ||= isFull;
    return;
  }
  for (const node of refusedNodes) census.unasked.add(node as NodeId);
  if (census.listed !== 'some') census.listed = refusedNodes.length > 0 ? 'some' : 'none';
  if (refusedNodes.length >= discoveryLimits.censusNodesMax) ask.hasBlindSpot = true;
}

/**
 * Returns the next nodes to ask for their own records. Each node has at least one record, so no more nodes are
 * asked than records are missing.
 */
export function takeOrigins(
  ask: DhtQuery,
  skill: Skill,
  missingCount: number,
  self: NodeId,
): readonly NodeId[] {
  const { unasked } = ask.census!;
  // Without a list, the nodes of the known workers are the best guess.
  if (lacksList(ask.census!, skill)) {
    for (const { capability } of skill.candidates.values()) unasked.add(capability.body.node as NodeId);
  }

  for (const node of unasked) {
    if (node === self || ask.origins.has(`${node} ${skill.skill}`)) unasked.delete(node);
  }
  const nodes = [...unasked].slice(0, missingCount);
  for (const node of nodes) unasked.delete(node);
  return nodes;
}

/** Whether workers may exist that the census has not read. */
export function hasUnread({ census, hasBlindSpot, limit }: DhtQuery, skill: Skill): boolean {
  const { bucket, unasked } = census!;
  const { searches, candidates } = skill;
  const isUnread = (search: Search) => search.unread.size > 0 && [bucket, ownBucket].includes(search.bucket);
  return (
    hasBlindSpot ||
    lacksList(census!, skill) ||
    unasked.size > 0 ||
    candidates.size >= limit ||
    searches.some(isUnread)
  );
}

/** Whether holders without a list may have rejected records. Their room grows with the mesh, so they need not be full now. */
function lacksList({ listed, hasOverflowed }: Census, { searches, candidates }: Skill): boolean {
  const hasAskedAll = searches[0]?.bucket === ownBucket;
  if (hasAskedAll || listed === 'some') return false;
  return hasOverflowed || (listed === 'unknown' && candidates.size >= dhtDefaults.fairShareMin);
}
