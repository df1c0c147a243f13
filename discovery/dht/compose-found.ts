/** Turns a DHT query's raw result into a search result with the same ranking and format as the gossip index. */
import type { Did, NodeId } from '../../protocol/brand.ts';
import {
  composeSearchAnswer,
  fitThresholdOf,
  type Hit,
  isInAudience,
  queryDefaults,
  type SearchAnswer,
  type Seeker,
} from '../query.ts';
import { explainRank, scoreOf } from '../rank.ts';
import { type AgentStanding, factsOf, neutralRatings } from '../search.ts';
import { chooseVersions } from '../versions.ts';
import type { DhtCandidate, DhtFound } from './query-state.ts';

export interface ComposeContext {
  readonly space: string;
  readonly viewer: Seeker;
  readonly standing?: AgentStanding;
  readonly trafficDraw?: number;
}

/** Ranks the candidates. A DHT query never sees all records, so the result is always marked as possibly incomplete. */
export function composeFound(found: DhtFound, context: ComposeContext): SearchAnswer {
  const { standing = neutralRatings, viewer, trafficDraw } = context;
  const limit = found.query.limit ?? queryDefaults.limit;
  const parts = found.skills.map(({ skill, candidates }) => {
    const visible = candidates.filter(({ capability: { body } }) => isInAudience(body, viewer));
    const hits = chooseVersions(visible, ({ capability: { body } }) => body, trafficDraw)
      .map((candidate) => toHit(candidate, standing, context.space))
      .sort((a, b) => b.score - a.score || (a.recordId < b.recordId ? -1 : 1))
      .slice(0, limit);
    return { skill, isCovered: hits.length > 0, hits };
  });
  return composeSearchAnswer(parts, {
    via: 'dht',
    space: context.space,
    lookups: found.lookups,
    nodesAskedCount: found.nodesAskedCount,
    nodesAnsweredCount: found.nodesAnsweredCount,
    messageCount: found.messageCount,
    byteCount: found.byteCount,
    recordCount: found.recordCount,
    refusedCount: found.refusedCount,
    isMaybeIncomplete: true,
    reasons: ['some-buckets-only', ...found.reasons],
  });
}

function toHit({ capability, similarity, load }: DhtCandidate, standing: AgentStanding, space: string): Hit {
  const { body, id } = capability;
  const factors = explainRank(similarity, factsOf(body, load, standing));
  return {
    agent: body.agent as Did,
    node: body.node as NodeId,
    capability: body.capability,
    score: scoreOf(factors),
    factors,
    isFit: similarity >= fitThresholdOf(body, space),
    record: body,
    recordId: id,
  };
}
