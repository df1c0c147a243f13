/** Writes the requests that a search sends to its holders. */
import type { NodeId } from '../../protocol/brand.ts';
import { type IndexMessageOf, shortIdLength } from '../index-messages.ts';
import type { VectorSource } from '../vector-source.ts';
import { ownBucket } from './bucket-keys.ts';
import {
  type DhtQuery,
  poolSize,
  type Search,
  type Skill,
  similarityMinOf,
  sortCandidates,
} from './query-state.ts';
import { writeQueryVector } from './query-vector.ts';

/** The most that the schema of a query allows. */
const haveMax = 500;

/** @param enoughCount with this many candidates, only a better record is of interest */
export function planRequests(
  { ask, skill, search }: { readonly ask: DhtQuery; readonly skill: Skill; readonly search: Search },
  enoughCount: number,
  vectors: VectorSource,
): (to: NodeId) => IndexMessageOf<'query'> {
  const known = sortCandidates(skill).slice(0, poolSize(ask));
  const have = [...known, ...skill.candidates.values().filter(({ isAbsent }) => isAbsent)];
  // A node that is asked for its own records needs to know only which of its own records are already known.
  const isAskingOrigins = ask.census !== undefined && search.bucket === ownBucket;
  const byNode = isAskingOrigins ? Map.groupBy(have, ({ capability }) => capability.body.node) : undefined;
  const vector = writeQueryVector(vectors, search.bucket, skill.vector);

  return (to) => ({
    kind: 'query',
    request: search.request,
    ...vector,
    limit: search.wantedCount,
    similarityMin: known[enoughCount - 1]?.similarity ?? similarityMinOf(ask),
    have: (byNode === undefined ? have : (byNode.get(to) ?? []))
      .slice(0, haveMax)
      .map(({ capability }) => capability.id.slice(0, shortIdLength)),
    ...(ask.query.filter !== undefined && { filter: ask.query.filter }),
    ...(search.bucket === ask.census?.bucket && search.ring === 0 && !search.isPage && { wantsAll: true }),
  });
}
