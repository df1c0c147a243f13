/** Searches for capabilities: among the records held here, in the DHT, or both; by the built-in embedder or a model. */

import { type CapabilityRecord, resourceTagOf } from '../../../discovery/capability-record.ts';
import { composeFound, type DhtFound } from '../../../discovery/dht/index.ts';
import { sentenceSpace } from '../../../discovery/embed/index.ts';
import type { GossipIndex } from '../../../discovery/gossip/gossip-index.ts';
import { bucketOf } from '../../../discovery/gossip/record-table.ts';
import { embedLayers } from '../../../discovery/layered-vector.ts';
import { discoveryLimits } from '../../../discovery/limits.ts';
import { mergeInstances } from '../../../discovery/merge-instances.ts';
import {
  composeSearchAnswer,
  type Hit,
  queryDefaults,
  type SearchAnswer,
  type SearchQuery,
  type Seeker,
  skillsOf,
  skillTagOf,
} from '../../../discovery/query.ts';
import type { AgentStanding, SearchRequest } from '../../../discovery/search.ts';
import type { VectorSource } from '../../../discovery/vector-source.ts';
import type { Did } from '../../../protocol/brand.ts';
import { CompactMap } from '../../../protocol/collections/compact-map.ts';
import { accept, type Checked, refuse } from '../../../protocol/errors.ts';
import { environmentOf } from '../../../protocol/identity/environment.ts';
import { toolsTag } from '../../../protocol/own-marks.ts';
import type { PeerCore } from '../core/index.ts';
import type { PresenceModule } from '../presence/index.ts';
import type { SpaceService } from '../spaces/index.ts';
import type { DenseService, QueryVectors } from './dense-service.ts';
import type { DhtService } from './dht-service.ts';
import { isWithinReach } from './server-records.ts';

/** The discovery index in use. `both` stores all records and also serves the DHT. */
export type IndexMode = 'gossip' | 'dht' | 'both';
/** `auto` is `both` in a small mesh and `dht` in a large one. */
export type IndexChoice = IndexMode | 'auto';

export interface CapabilitySearchComponents {
  readonly core: PeerCore;
  readonly presence: PresenceModule;
  readonly vectors: VectorSource;
  readonly spaces: Pick<SpaceService, 'membershipOf'>;
  readonly standings: {
    /** A requester's experience with agents, for ranking. */
    readonly standingFor: (asker: Did) => AgentStanding;
  };
}

/** The indexes that are searched. */
export interface SearchedIndexes {
  readonly index: GossipIndex;
  readonly dht: DhtService | undefined;
  readonly dense: DenseService | undefined;
  readonly mode: IndexMode;
  /** Whether some nodes publish their records in the DHT only. */
  readonly isDhtNeeded: boolean;
}

type Embedded = Parameters<DenseService['queryVectors']>[1];

/** Agents whose records are remembered from answers of the DHT. */
const foundAgentsMax = 1_000;
/** How long a hit counts as online without heartbeats. A client lists its hits right after the search. */
const foundOnlineMs = 5_000;

export class CapabilitySearch {
  readonly #parts: CapabilitySearchComponents;
  readonly #indexes: SearchedIndexes;
  /** Part of the seed of each query, so that two of one millisecond draw different samples. */
  #queryCount = 0;
  readonly #embedding = new CompactMap<string, Embedded[]>();
  readonly #foundRecords = new CompactMap<Did, Map<string, CapabilityRecord>>();
  /** When the DHT last returned each of those agents whose node sends no heartbeats here. */
  #foundAtMs: Map<Did, number> | undefined;

  constructor(parts: CapabilitySearchComponents, indexes: SearchedIndexes) {
    this.#parts = parts;
    this.#indexes = indexes;
  }

  /** Search what is held here. */
  search(query: SearchQuery, viewer: Did): SearchAnswer {
    return this.#indexes.index.search(this.#requestFor(query, viewer));
  }

  /**
   * Search here or in the DHT; `done` is called once, at once or within the model's and the DHT's deadlines. An agent's
   * instances share one hit, unless the query looks up a skill's name or a resource, whose callers choose among them.
   */
  find(
    query: SearchQuery,
    viewer: Did,
    via: 'gossip' | 'dht' | undefined,
    done: (answer: SearchAnswer) => void,
  ): Checked<void> {
    const { limit = queryDefaults.limit, filter = {} } = query;
    const { instances } = this.#parts.core;
    const isLookup = resourceTagOf(filter) !== undefined || skillTagOf(filter) !== undefined;
    const isAffected = (hit: Hit) => instances.find(hit.agent) !== undefined || !this.#isVisible(hit, viewer);

    const identify = (hit: Hit): Hit => {
      const identity = instances.find(hit.agent)?.identity;
      return identity === undefined ? hit : { ...hit, identity };
    };

    const finish = ({ skills, provenance }: SearchAnswer) => {
      const all = skills.map((part) => ({
        ...part,
        hits: part.hits.filter((hit) => this.#isVisible(hit, viewer)).map(identify),
      }));
      const merged = isLookup ? all : mergeInstances(all, viewer, this.#trafficDraw(viewer));
      const parts = merged.map(({ skill, hits }) => ({
        skill,
        isCovered: hits.length > 0,
        hits: hits.slice(0, limit),
      }));
      done(composeSearchAnswer(parts, provenance));
    };

    return this.#findRecords(query, viewer, via, (answer) => {
      const affected = answer.skills.filter(({ hits }) => hits.some(isAffected));
      if (affected.length === 0) return done(answer);
      if (affected.every(({ hits }) => hits.length < limit)) return finish(answer);

      // The affected hits may have displaced other agents from a full list, so search again with a higher limit.
      this.#findRecords({ ...query, limit: Math.max(limit, discoveryLimits.hitsMax) }, viewer, via, finish);
    });
  }

  /**
   * An agent finds the records of its own environment, and the documents, models and tools of the default
   * environment.
   */
  #isVisible({ agent, record }: Hit, viewer: Did): boolean {
    const { registry } = this.#parts.presence;
    const environment = environmentOf((record.attachment ?? registry.locate(agent))?.name);
    if (environment === environmentOf(registry.locate(viewer)?.name)) return true;

    // A tool's id names its server's environment, so anybody may look that server up.
    const isToolServer = resourceTagOf(record) === toolsTag && record.tags!.includes('server');
    return isToolServer || (environment === '' && resourceTagOf(record) !== undefined);
  }

  #findRecords(
    query: SearchQuery,
    viewer: Did,
    via: 'gossip' | 'dht' | undefined,
    done: (answer: SearchAnswer) => void,
  ): Checked<void> {
    const { mode, isDhtNeeded, dense, dht } = this.#indexes;
    const isHere = via === undefined ? !isDhtNeeded : via === 'gossip';
    if (!isHere && dht === undefined) {
      return refuse('AMP-1608', 'This node does not take part in the DHT index.', 'filter.via');
    }
    const isMixed = via === undefined && mode !== 'dht';
    const skills = skillsOf(query);
    const proceed = (made?: QueryVectors | { readonly reason: string }): void => {
      const vectors = made !== undefined && 'vectors' in made ? made : undefined;
      const say = (answer: SearchAnswer) =>
        done(made !== undefined && 'reason' in made ? withReason(answer, made.reason) : answer);
      const searchHere = () =>
        vectors === undefined || !skills.ok
          ? this.search(query, viewer)
          : this.#searchDense(this.#requestFor(query, viewer), skills.value, vectors);
      if (isHere) {
        return say(mode === 'dht' ? withReason(searchHere(), 'only-own-records-here') : searchHere());
      }
      const compose = (found: DhtFound): void => {
        const facts = { ...this.#requestFor(query, viewer), space: (vectors ?? this.#parts.vectors).space };
        const answer = joinAnswers(composeFound(found, facts), searchHere(), query.limit, isMixed);
        this.#rememberFound(answer);
        say(answer);
      };
      dht?.ask(
        { ...query, limit: query.limit && Math.min(query.limit, discoveryLimits.hitsMax) },
        compose,
        vectors?.vectors,
      );
    };
    // DHT holders store vectors of the default embedding model only.
    if (dense !== undefined && skills.ok && (isHere || dense.space === sentenceSpace)) {
      this.#embedOnce(dense, skills.value, proceed);
    } else {
      proceed();
    }
    return accept(undefined);
  }

  /** All agents that get a broadcast search for its text at once, before the model's cache has it. */
  #embedOnce(dense: DenseService, texts: readonly string[], done: Embedded): void {
    const key = JSON.stringify(texts);
    const known = this.#embedding.get(key);
    if (known !== undefined) return void known.push(done);

    const waiting = [done];
    this.#embedding.set(key, waiting);
    dense.queryVectors(texts, (made) => {
      this.#embedding.delete(key);
      for (const callback of waiting) callback(made);
    });
  }

  #requestFor(query: SearchQuery, viewer: Did): SearchRequest {
    const nowMs = this.#parts.core.clock.nowMs();
    const standing = this.#parts.standings.standingFor(viewer);
    return { query, nowMs, viewer: this.#viewerOf(viewer), standing, trafficDraw: this.#trafficDraw(viewer) };
  }

  /**
   * Searches with model vectors, and with word vectors for records that lack one. The default model is blended with
   * word vectors on one scale, so its results are merged. With other models, the word results rank last.
   */
  #searchDense(
    request: SearchRequest,
    skills: readonly string[],
    { space, vectors }: QueryVectors,
  ): SearchAnswer {
    const isBlended = space === sentenceSpace;
    const asked = isBlended
      ? skills.map((skill, at) => embedLayers(this.#parts.vectors, skill, vectors[at]))
      : vectors;
    const near = this.#indexes.index.search({ ...request, dense: { space, vectors: asked } });
    const others = this.#indexes.index.search({ ...request, exceptSpace: space });
    const parts = near.skills.map((part, at) => {
      const all = [...part.hits, ...(others.skills[at]?.hits ?? [])];
      if (isBlended) all.sort((a, b) => b.score - a.score);
      return {
        ...part,
        hits: all.slice(0, request.query.limit ?? queryDefaults.limit),
        isCovered: all.length > 0,
      };
    });
    if (isBlended) {
      return near.provenance.recordCount === 0
        ? others
        : composeSearchAnswer(parts, { ...others.provenance, space });
    }
    const answer = composeSearchAnswer(parts, near.provenance);
    return others.agents.length > 0 ? withReason(answer, 'some-without-vector-of-that-space') : answer;
  }

  #rememberFound(answer: SearchAnswer): void {
    for (const { agent, record } of answer.skills.flatMap((skill) => skill.hits)) {
      this.#locateFound(agent, record);
      const known = this.#foundRecords.get(agent) ?? new Map<string, CapabilityRecord>();
      this.#foundRecords.delete(agent);
      this.#foundRecords.set(agent, known.set(record.capability, record));
    }
    for (const agent of this.#foundRecords.keys()) {
      if (this.#foundRecords.size <= foundAgentsMax) return;
      this.#foundRecords.delete(agent);
      this.#foundAtMs?.delete(agent);
    }
  }

  /** Only the attachment has the agent's name. The roster locates the owners of resources. */
  #locateFound(agent: Did, record: CapabilityRecord): void {
    if (resourceTagOf(record) !== undefined) return;

    const { core, presence } = this.#parts;
    if (record.attachment !== undefined && presence.registry.locate(agent) === undefined) {
      presence.attachments.admitAll([record.attachment]);
    }

    const nowMs = core.clock.nowMs();
    if (this.#indexes.index.loadOf(agent, record.node, nowMs) !== undefined) return;
    this.#foundAtMs ??= new Map();
    this.#foundAtMs.set(agent, nowMs);
  }

  /** Whether the DHT has just returned an agent that no heartbeat shows as online. */
  wasJustFound(agent: Did): boolean {
    const atMs = this.#foundAtMs?.get(agent);
    return atMs !== undefined && this.#parts.core.clock.nowMs() - atMs < foundOnlineMs;
  }

  #viewerOf(agent: Did): Seeker {
    const { core, spaces } = this.#parts;
    return { agent, spaces: spaces.membershipOf(agent), reaches: (record) => isWithinReach(core, record) };
  }

  /** The draw that selects a service version for a query. It is uniform, and deterministic for replay. */
  #trafficDraw(viewer: Did): number {
    return bucketOf(`${viewer} ${this.#parts.core.clock.nowMs()} ${this.#queryCount++}`, 1_000) / 1_000;
  }

  /** Records of an agent that an answer of the DHT brought lately. */
  foundOf(agent: Did): readonly CapabilityRecord[] {
    return [...(this.#foundRecords.get(agent)?.values() ?? [])];
  }
}

function withReason(answer: SearchAnswer, reason: string): SearchAnswer {
  const reasons = [...answer.provenance.reasons, reason];
  return { ...answer, provenance: { ...answer.provenance, isMaybeIncomplete: true, reasons } };
}

/** Adds the local records with a restricted audience to the DHT's results. In a mixed mesh it adds all local ones. */
function joinAnswers(
  found: SearchAnswer,
  here: SearchAnswer,
  limit: number = queryDefaults.limit,
  isMixed = false,
): SearchAnswer {
  const parts = found.skills.map((part, at) => {
    const known = new Set(part.hits.map((hit) => `${hit.agent} ${hit.capability}`));
    const more = (here.skills[at]?.hits ?? []).filter(
      (hit) => (isMixed || hit.record.audience !== 'mesh') && !known.has(`${hit.agent} ${hit.capability}`),
    );
    const hits = [...part.hits, ...more]
      .sort((a, b) => b.score - a.score || (a.recordId < b.recordId ? -1 : 1))
      .slice(0, limit);
    return { ...part, hits, isCovered: hits.length > 0 };
  });
  return composeSearchAnswer(parts, found.provenance);
}
