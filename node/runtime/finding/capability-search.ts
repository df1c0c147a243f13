/** Searches for capabilities: among the records held here, in the DHT, or both; by the built-in embedder or a model. */

import type { CapabilityRecord } from '../../../discovery/capability-record.ts';
import { composeFound } from '../../../discovery/dht/index.ts';
import type { GossipIndex } from '../../../discovery/gossip/gossip-index.ts';
import { bucketOf } from '../../../discovery/gossip/record-table.ts';
import {
  composeSearchAnswer,
  queryDefaults,
  type SearchAnswer,
  type SearchQuery,
  type Seeker,
  skillsOf,
} from '../../../discovery/query.ts';
import type { AgentStanding } from '../../../discovery/search.ts';
import type { VectorSource } from '../../../discovery/vector-source.ts';
import type { Did } from '../../../protocol/brand.ts';
import { CompactMap } from '../../../protocol/compact-map.ts';
import { accept, type Checked, refuse } from '../../../protocol/errors.ts';
import type { PeerCore } from '../core/index.ts';
import type { SpaceDesk } from '../spaces/index.ts';
import type { DenseDesk, QueryVectors } from './dense-desk.ts';
import type { DhtDesk } from './dht-desk.ts';

/** Where this node keeps and seeks records. `both` keeps everything and serves the DHT as well. */
export type IndexChoice = 'gossip' | 'dht' | 'both';

export interface CapabilitySearchComponents {
  readonly core: PeerCore;
  readonly vectors: VectorSource;
  readonly spaces: Pick<SpaceDesk, 'spacesOf'>;
  readonly standings: {
    /** What an asker knows of agents from experience. */
    readonly standingFor: (asker: Did) => AgentStanding;
  };
}

/** The indexes that are searched. */
export interface SearchedIndexes {
  readonly index: GossipIndex;
  readonly dht: DhtDesk | undefined;
  readonly dense: DenseDesk | undefined;
  readonly choice: IndexChoice;
}

/** Agents whose records are remembered from answers of the DHT. */
const foundAgentsMax = 1_000;

export class CapabilitySearch {
  readonly #parts: CapabilitySearchComponents;
  readonly #indexes: SearchedIndexes;
  /** Part of the seed of each query, so that two of one millisecond draw different samples. */
  #queryCount = 0;
  readonly #foundRecords = new CompactMap<Did, Map<string, CapabilityRecord>>();

  constructor(parts: CapabilitySearchComponents, indexes: SearchedIndexes) {
    this.#parts = parts;
    this.#indexes = indexes;
  }

  /** Search what is held here. */
  search(query: SearchQuery, viewer: Did, vectors?: QueryVectors): SearchAnswer {
    const nowMs = this.#parts.core.clock.nowMs();
    const standing = this.#parts.standings.standingFor(viewer);
    const draw = this.#trafficDraw(viewer);
    const found = { query, nowMs, viewer: this.#viewerOf(viewer), standing, trafficDraw: draw };
    return this.#indexes.index.search(vectors === undefined ? found : { ...found, dense: vectors });
  }

  /** Search here or in the DHT; `done` is called once, at once or within the DHT's deadline. */
  find(
    query: SearchQuery,
    viewer: Did,
    via: 'gossip' | 'dht' | undefined,
    done: (answer: SearchAnswer) => void,
  ): Checked<void> {
    const chosen = via ?? (this.#indexes.choice === 'dht' ? 'dht' : 'gossip');
    if (chosen === 'gossip') {
      const say = (answer: SearchAnswer) =>
        done(this.#indexes.choice === 'dht' ? withReason(answer, 'only-own-records-here') : answer);
      const skills = skillsOf(query);
      if (this.#indexes.dense === undefined || !skills.ok) say(this.search(query, viewer));
      else
        this.#indexes.dense.queryVectors(skills.value, (vectors) =>
          say(this.#searchDense(query, viewer, vectors)),
        );
      return accept(undefined);
    }
    if (this.#indexes.dht === undefined)
      return refuse('AMP-1608', 'This node does not take part in the DHT index.', 'filter.via');
    this.#indexes.dht.ask(query, (found) => {
      const standing = this.#parts.standings.standingFor(viewer);
      const facts = {
        space: this.#parts.vectors.space,
        viewer: this.#viewerOf(viewer),
        standing,
        trafficDraw: this.#trafficDraw(viewer),
      };
      const answer = joinAnswers(composeFound(found, facts), this.search(query, viewer), query.limit);
      this.#rememberFound(answer);
      done(answer);
    });
    return accept(undefined);
  }

  /**
   * In the chosen space first; records without a vector there come behind, found in the built-in space: two
   * similarities of different spaces say nothing about each other.
   */
  #searchDense(
    query: SearchQuery,
    viewer: Did,
    vectors: QueryVectors | { readonly reason: string },
  ): SearchAnswer {
    const builtin = this.search(query, viewer);
    if ('reason' in vectors) return withReason(builtin, vectors.reason);
    const near = this.search(query, viewer, vectors);
    let hasOthers = false;
    const parts = near.skills.map((part, at) => {
      const others = (builtin.skills[at]?.hits ?? []).filter(
        ({ agent, capability }) => this.#indexes.index.spaceOf(agent, capability) !== vectors.space,
      );
      hasOthers ||= others.length > 0;
      const hits = [...part.hits, ...others].slice(0, query.limit ?? queryDefaults.limit);
      return { ...part, hits, isCovered: hits.length > 0 };
    });
    const answer = composeSearchAnswer(parts, near.provenance);
    return hasOthers ? withReason(answer, 'some-without-vector-of-that-space') : answer;
  }

  #rememberFound(answer: SearchAnswer): void {
    for (const { agent, record } of answer.skills.flatMap((skill) => skill.hits)) {
      const known = this.#foundRecords.get(agent) ?? new Map<string, CapabilityRecord>();
      this.#foundRecords.delete(agent);
      this.#foundRecords.set(agent, known.set(record.capability, record));
    }
    for (const agent of this.#foundRecords.keys()) {
      if (this.#foundRecords.size <= foundAgentsMax) return;
      this.#foundRecords.delete(agent);
    }
  }

  #viewerOf(agent: Did): Seeker {
    return { agent, spaces: new Set(this.#parts.spaces.spacesOf(agent)) };
  }

  /** Which version of a service a query may see: spread evenly, and the same when the run is replayed. */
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

/** What the DHT found, and what is held here besides: own records, and those for an audience. */
function joinAnswers(
  found: SearchAnswer,
  here: SearchAnswer,
  limit: number = queryDefaults.limit,
): SearchAnswer {
  const parts = found.skills.map((part, at) => {
    const known = new Set(part.hits.map((hit) => `${hit.agent} ${hit.capability}`));
    const more = (here.skills[at]?.hits ?? []).filter(
      (hit) => hit.record.audience !== 'mesh' && !known.has(`${hit.agent} ${hit.capability}`),
    );
    const hits = [...part.hits, ...more]
      .sort((a, b) => b.score - a.score || (a.recordId < b.recordId ? -1 : 1))
      .slice(0, limit);
    return { ...part, hits, isCovered: hits.length > 0 };
  });
  return composeSearchAnswer(parts, found.provenance);
}
