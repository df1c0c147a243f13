/** Exact search over held records: vectors, audience, filters, rank, and the form of the answer. */
import type { Did, NodeId } from '../protocol/brand.ts';
import { type CapabilityRecord, isAboutDocuments } from './capability-record.ts';
import type { HeldRecord } from './gossip/known-nodes.ts';
import {
  composeSearchAnswer,
  firstPerAgent,
  fitThresholdOf,
  type Hit,
  isInAudience,
  type Provenance,
  passesFilter,
  queryDefaults,
  type SearchAnswer,
  type SearchQuery,
  type Seeker,
  type SkillAnswer,
  similarityFloorOf,
  skillsOf,
} from './query.ts';
import { type CandidateFacts, explainRank, weighCandidate } from './rank.ts';
import type { FlatVectorIndex, VectorHit } from './vector-index.ts';
import type { VectorSource } from './vector-source.ts';
import { chooseVersions, isShared } from './versions.ts';

/** A searcher's experience with agents, as used for ranking. Unknown agents get neutral values. */
export interface AgentStanding {
  /** 0 to 1; the newcomer's prior when nothing is known. */
  reputationOf(agent: Did, capability: string): number;
  /** 0 to 1; 0.5 for strangers. */
  affinityOf(agent: Did): number;
  /**
   * The load, 0 to 1, from tasks that the searcher's node has sent to the agent. The agent's reported load may not
   * include them yet.
   */
  givenTo?(agent: Did): number;
  /** Whether the searcher's recent tasks at this agent all failed, which opens its circuit breaker. */
  isBreakerOpen?(agent: Did): boolean;
  /** An agent's stated confidence, raw and calibrated. `undefined` if it stated none. */
  confidenceOf(agent: Did, capability: string): { raw: number; calibrated: number } | undefined;
}

export const neutralRatings: AgentStanding = {
  reputationOf: () => 0.5,
  affinityOf: () => 0.5,
  confidenceOf: () => undefined,
};

export interface SearchRequest {
  readonly query: SearchQuery;
  readonly nowMs: number;
  readonly viewer: Seeker;
  readonly standing?: AgentStanding;
  /**
   * Query vectors of another embedding space, one per skill in the order of {@link skillsOf}. Without it the
   * built-in space is used.
   */
  readonly dense?: { readonly space: string; readonly vectors: readonly Int8Array[] };
  /** Leave out records that have a vector of this space: they are searched there. */
  readonly exceptSpace?: string | undefined;
  /**
   * A random number in [0, 1) that selects which version of a service this query sees. Without it, the query sees all
   * versions.
   */
  readonly trafficDraw?: number;
}

export interface Searchable {
  readonly vectors: VectorSource;
  indexOf(space: string): FlatVectorIndex<HeldRecord> | undefined;
  loadOf(held: HeldRecord): number | undefined;
  /** The keys of the records to search. @default all */
  readonly keys?: readonly string[] | undefined;
}

/** Searches for each skill of the query. An empty query returns no skills, with a reason. */
export function searchRecords(
  searchable: Searchable,
  request: SearchRequest,
  found: Pick<Provenance, 'via' | 'reasons'>,
): SearchAnswer {
  const skills = skillsOf(request.query);
  const { vectors } = searchable;
  const space = request.dense?.space ?? vectors.space;
  const index = searchable.indexOf(space);
  const reasons = [...found.reasons];
  if (!skills.ok) reasons.push('empty-query');
  if (index === undefined) reasons.push('no-vectors-of-that-space');
  const isNoneLeft =
    request.exceptSpace !== undefined && searchable.indexOf(request.exceptSpace)?.size === index?.size;
  const parts = (skills.ok ? skills.value : []).map((skill, at): SkillAnswer => {
    const vector =
      request.dense === undefined ? vectors.quantize(vectors.embed(skill)) : request.dense.vectors[at];
    const canSearch = !isNoneLeft && index !== undefined && vector?.length === index.dimensions;
    const hits = canSearch ? searchSkill(searchable, index, vector!, request) : [];
    return { skill, isCovered: hits.length > 0, hits };
  });
  return composeSearchAnswer(parts, {
    via: found.via,
    space,
    nodesAskedCount: 1,
    nodesAnsweredCount: 1,
    messageCount: 0,
    byteCount: 0,
    recordCount: index?.size ?? 0,
    refusedCount: 0,
    isMaybeIncomplete: reasons.length > 0,
    reasons,
  });
}

function searchSkill(
  searchable: Searchable,
  index: FlatVectorIndex<HeldRecord>,
  vector: Int8Array,
  request: SearchRequest,
): readonly Hit[] {
  const { query, viewer, trafficDraw } = request;
  const standing = request.standing ?? neutralRatings;
  const similarityMin = query.similarityMin ?? queryDefaults.similarityMin;
  const limit = query.limit ?? queryDefaults.limit;
  const bodyOf = (hit: VectorHit<HeldRecord>): CapabilityRecord => hit.payload.sealed.body;
  const weigh = (held: HeldRecord): number => {
    const { body } = held.sealed;
    if (!isInAudience(body, viewer)) return 0;
    if (held.annex !== undefined && held.annex.body.space === request.exceptSpace) return 0;
    const load = searchable.loadOf(held);
    if (!passesFilter(body, load, query.filter)) return 0;
    return weighCandidate(factsOf(body, load, standing));
  };
  const isForOwners = isAboutDocuments(query.filter ?? {});
  const terms = {
    similarityMin,
    weigh,
    keys: searchable.keys,
    similarityFloor: similarityFloorOf(query.filter),
  };
  let hits = index.search(vector, { limit: isForOwners ? index.size : limit, ...terms });
  if (isForOwners) hits = firstPerAgent(hits, (hit) => bodyOf(hit).agent).slice(0, limit);
  if (trafficDraw !== undefined && hits.some((hit) => isShared(bodyOf(hit)))) {
    // Fetch extra hits, because other versions of the service may rank lower.
    const more = index.search(vector, { limit: limit + versionsMax, ...terms });
    hits = chooseVersions(more, bodyOf, trafficDraw).slice(0, limit);
  }
  const space = request.dense?.space ?? searchable.vectors.space;
  return hits.map((hit) => toHit(hit, searchable.loadOf(hit.payload), standing, space));
}

/** The number of extra hits fetched to choose among service versions. */
const versionsMax = 64;

export function factsOf(
  body: Pick<CapabilityRecord, 'agent' | 'capability'>,
  load: number | undefined,
  standing: AgentStanding,
): CandidateFacts {
  const agent = body.agent as Did;
  return {
    load: load === undefined ? undefined : Math.max(load, standing.givenTo?.(agent) ?? 0),
    reputation: standing.reputationOf(agent, body.capability),
    confidence: standing.confidenceOf(agent, body.capability),
    isBreakerOpen: standing.isBreakerOpen?.(agent),
    affinity: standing.affinityOf(agent),
  };
}

function toHit(
  hit: VectorHit<HeldRecord>,
  load: number | undefined,
  standing: AgentStanding,
  space: string,
): Hit {
  const { body, id } = hit.payload.sealed;
  return {
    agent: body.agent as Did,
    node: body.node as NodeId,
    capability: body.capability,
    score: hit.score,
    factors: explainRank(hit.similarity, factsOf(body, load, standing)),
    isFit: hit.similarity >= fitThresholdOf(body, space),
    record: body,
    recordId: id,
  };
}
