/** The discovery query and its result types. */

import * as z from 'zod';
import type { Did, NodeId } from '../protocol/brand.ts';
import { accept, type Checked, refuse } from '../protocol/errors.ts';
import * as f from '../protocol/message-fields.ts';
import type { LookupHop } from '../protocol/ports.ts';
import { type CapabilityRecord, examplesOf, isAgentSkill, resourceTagOf } from './capability-record.ts';
import { multilingualSpace, sentenceSpace } from './embed/index.ts';
import { discoveryLimits } from './limits.ts';
import type { RankFactors } from './rank.ts';

export const filterSchema = z.strictObject({
  /** The record must have all of these tags. */
  tags: z.array(f.name).max(32).optional(),
  /** The maximum cost. A record without a cost passes; a record with a different unit does not. */
  cost: z.strictObject({ amountMax: z.number().min(0), unit: f.name }).optional(),
  /** Agents at this share of their capacity or below. */
  loadMax: f.share.optional(),
  /** Resources that the agent must have. */
  models: z.array(f.name).max(16).optional(),
  tools: z.array(f.name).max(32).optional(),
  gpuMemoryMiBMin: f.count.optional(),
  timeMsMax: f.durationMs.optional(),
  lang: z.string().max(16).optional(),
  /** Agents to exclude from the result, such as the requester and those that already declined. */
  without: z.array(f.did).max(256).optional(),
});
export type QueryFilter = z.infer<typeof filterSchema>;

export const querySchema = z.strictObject({
  /** Free text. */
  text: z.string().min(1).max(discoveryLimits.textLengthMax).optional(),
  /** Several skills at once: each is searched alone and each gets its own part of the answer. */
  skills: z.array(z.string().min(1).max(1_000)).min(1).max(discoveryLimits.skillsMax).optional(),
  filter: filterSchema.optional(),
  /** How many hits, for each skill. */
  limit: z.int().min(1).max(discoveryLimits.hitsMax).optional(),
  /** Hits below this similarity are left out, and a skill without a hit above it is not covered. */
  similarityMin: f.share.optional(),
  /** For a caller that cannot fail over: a DHT search waits until it has probed distant nodes. */
  probe: z.boolean().optional(),
});
export type SearchQuery = z.infer<typeof querySchema> & {
  /** Searches only the capabilities of these agents. */
  readonly among?: readonly string[] | undefined;
};

/** The tag with a skill's exact name, in a record or a filter. */
export function skillTagOf(tagged: Pick<QueryFilter, 'tags'> | undefined): string | undefined {
  return tagged?.tags?.find((tag) => tag.startsWith('skill:'));
}

/** A lookup by a skill's name also finds a description that has nothing in common with the query's text. */
export function similarityFloorOf(filter: QueryFilter | undefined): number {
  return skillTagOf(filter) === undefined ? 0 : 0.01;
}

export function raiseToFloor(similarity: number, filter: QueryFilter | undefined): number {
  return skillTagOf(filter) === undefined ? similarity : Math.max(similarity, similarityFloorOf(filter));
}

/** Defaults for omitted query fields. */
export const queryDefaults = {
  limit: 10,
  /**
   * Below this value the built-in embedder's similarity is noise. Two random capability texts have a cosine of about
   * 0.05.
   */
  similarityMin: 0.1,
} as const;

/**
 * The similarity from which a capability fits a request. Examples and an embedding model together raise the similarity
 * of unrelated requests too. Calibrated with `bench discovery --examples`.
 */
export function fitThresholdOf(record: Pick<CapabilityRecord, 'input'>, space: string): number {
  const hasModel = space === sentenceSpace || space === multilingualSpace;
  return hasModel && examplesOf(record).length > 0 ? 0.35 : 0.2;
}

/** The first of each agent. A search for documents wants owners, and each owner announces many records. */
export function firstPerAgent<Found>(ranked: readonly Found[], agentOf: (found: Found) => string): Found[] {
  const seen = new Set<string>();
  return ranked.filter((found) => !seen.has(agentOf(found)) && seen.add(agentOf(found)));
}

/** A search hit: one agent's capability, with all factors of its score. */
export interface Hit {
  readonly agent: Did;
  readonly node: NodeId;
  readonly capability: string;
  /** The product of the factors. */
  readonly score: number;
  readonly factors: RankFactors;
  /** False if the similarity is so low that it may be coincidental. */
  readonly isFit: boolean;
  readonly record: CapabilityRecord;
  readonly recordId: string;
  /** For an instance: its lasting identity. */
  readonly identity?: Did;
  /** All instances that this hit stands for. */
  readonly instances?: readonly Pick<Hit, 'agent' | 'node' | 'score'>[];
}

export interface SkillAnswer {
  readonly skill: string;
  /** True if at least one agent was found. A skill without hits is still listed. */
  readonly isCovered: boolean;
  readonly hits: readonly Hit[];
}

/** The way to the nodes that hold one bucket of the DHT index. */
export interface BucketLookup {
  readonly bucket: string;
  readonly hops: readonly LookupHop[];
  readonly holders: readonly NodeId[];
}

/** Describes which index produced a search result. */
export interface Provenance {
  readonly via: 'gossip' | 'dht' | 'broadcast';
  /** The embedding space in which similarity was taken. */
  readonly space: string;
  readonly lookups?: readonly BucketLookup[];
  readonly nodesAskedCount: number;
  readonly nodesAnsweredCount: number;
  readonly messageCount: number;
  readonly byteCount: number;
  /** Records compared or received. */
  readonly recordCount: number;
  /** Records that were refused: forged, expired, rolled back or dead. */
  readonly refusedCount: number;
  readonly isMaybeIncomplete: boolean;
  /** Why the answer may be incomplete, as stable words. */
  readonly reasons: readonly string[];
}

export interface SearchAnswer {
  /** The results for each skill, in the order of the query. A query with only a text has one. */
  readonly skills: readonly SkillAnswer[];
  readonly uncoveredSkills: readonly string[];
  /** The shortlist for a team: each agent once, sorted by the number of skills that it covers, then by score. */
  readonly agents: readonly AgentSummary[];
  readonly provenance: Provenance;
}

export interface AgentSummary {
  readonly agent: Did;
  readonly node: NodeId;
  readonly skills: readonly string[];
  /** The sum of the agent's best score for each skill. */
  readonly score: number;
}

/** The texts to search for, one per skill. Refuses a query that asks for nothing. */
export function skillsOf(query: SearchQuery): Checked<readonly string[]> {
  const wanted = [...(query.text === undefined ? [] : [query.text]), ...(query.skills ?? [])];
  const skills = [...new Set(wanted.map((skill) => skill.trim()).filter((skill) => skill !== ''))];
  return skills.length > 0
    ? accept(skills)
    : refuse('AMP-1607', 'The query names no text and no skill.', 'text');
}

/** Put the parts of an answer together. */
export function composeSearchAnswer(skills: readonly SkillAnswer[], provenance: Provenance): SearchAnswer {
  return {
    skills,
    uncoveredSkills: skills.filter((part) => !part.isCovered).map((part) => part.skill),
    agents: summarise(skills),
    provenance,
  };
}

function summarise(parts: readonly SkillAnswer[]): readonly AgentSummary[] {
  const agents = new Map<Did, { node: NodeId; best: Map<string, number> }>();
  for (const part of parts) {
    for (const hit of part.hits) {
      const entry = agents.get(hit.agent) ?? { node: hit.node, best: new Map<string, number>() };
      entry.best.set(part.skill, Math.max(hit.score, entry.best.get(part.skill) ?? 0));
      agents.set(hit.agent, entry);
    }
  }
  return [...agents]
    .map(([agent, { node, best }]) => ({
      agent,
      node,
      skills: [...best.keys()],
      score: [...best.values()].reduce((sum, score) => sum + score, 0),
    }))
    .sort((a, b) => b.skills.length - a.skills.length || b.score - a.score || (a.agent < b.agent ? -1 : 1));
}

/** Whether a record and its agent's load pass a filter. `load` is `undefined` for an agent that is away or dead. */
export function passesFilter(
  record: CapabilityRecord,
  load: number | undefined,
  filter: QueryFilter | undefined,
): boolean {
  if (record.withdrawn === true || load === undefined) return false;
  if (resourceTagOf(record) !== resourceTagOf(filter ?? {})) return false;
  if (isAgentSkill(record) && skillTagOf(filter) === undefined) return false;
  if (filter === undefined) return true;
  const speaksLanguage =
    filter.lang === undefined || record.lang === undefined || record.lang === filter.lang;
  return (
    load <= (filter.loadMax ?? 1) &&
    hasAll(record.tags, filter.tags) &&
    hasAll(record.resources?.models, filter.models) &&
    hasAll(record.resources?.tools, filter.tools) &&
    (record.resources?.gpuMemoryMiB ?? 0) >= (filter.gpuMemoryMiBMin ?? 0) &&
    isWithinCost(record.cost, filter.cost) &&
    (record.maxTimeMs ?? 0) <= (filter.timeMsMax ?? Number.POSITIVE_INFINITY) &&
    speaksLanguage &&
    filter.without?.includes(record.agent) !== true
  );
}

function hasAll(has: readonly string[] | undefined, wants: readonly string[] | undefined): boolean {
  return wants === undefined || wants.every((want) => has?.includes(want) === true);
}

function isWithinCost(cost: CapabilityRecord['cost'], wants: QueryFilter['cost']): boolean {
  if (wants === undefined || cost === undefined) return true;
  return cost.unit === wants.unit && cost.amount <= wants.amountMax;
}

/** The identity of the searcher, used to check a record's audience. */
export interface Seeker {
  readonly agent?: Did;
  readonly spaces?: Pick<ReadonlySet<string>, 'has'>;
  /** Removes records before they are ranked, so that they cannot displace other records. */
  readonly reaches?: (record: CapabilityRecord) => boolean;
}

/** Whether the record is meant for this viewer. The agent that signed it always sees it. */
export function isInAudience(record: CapabilityRecord, viewer: Seeker): boolean {
  if (viewer.reaches?.(record) === false) return false;
  if (record.audience === 'mesh' || viewer.agent === record.agent) return true;
  return record.audience.some((entry) => entry === viewer.agent || viewer.spaces?.has(entry) === true);
}

/** Among the reasons of an answer: a search for all fitting agents may have left some out. */
export const cutReason = 'cut';
