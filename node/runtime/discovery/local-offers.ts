/**
 * The capabilities of this node's agents. They decide which agents a broadcast reaches, and how many tasks each takes
 * at once.
 */

import { type CapabilityRecord, isAgentSkill, resourceTagOf } from '../../../discovery/capability-record.ts';
import { dot } from '../../../discovery/dht/bucket-keys.ts';
import { embedWords } from '../../../discovery/layered-vector.ts';
import { isInAudience, type Seeker } from '../../../discovery/query.ts';
import type { VectorSource } from '../../../discovery/vector-source.ts';
import type { Did } from '../../../protocol/brand.ts';
import { CompactMap } from '../../../protocol/collections/compact-map.ts';

export interface Match {
  readonly agent: Did;
  readonly similarity: number;
}

interface Offer {
  readonly vector: Float32Array;
  readonly record: CapabilityRecord;
}

export class LocalOffers {
  readonly #vectors: VectorSource;
  readonly #offers = new CompactMap<Did, CompactMap<string, Offer>>();

  constructor(vectors: VectorSource) {
    this.#vectors = vectors;
  }

  #offersOf(agent: Did): readonly Offer[] {
    return [...(this.#offers.get(agent)?.values() ?? [])];
  }

  set(record: CapabilityRecord, isOffered: boolean): void {
    const agent = record.agent as Did;
    const own = this.#offers.get(agent) ?? new CompactMap<string, Offer>();
    if (isOffered && resourceTagOf(record) === undefined && !isAgentSkill(record)) {
      own.set(record.capability, { vector: embedWords(this.#vectors, record), record });
    } else {
      own.delete(record.capability);
    }

    if (own.size > 0) this.#offers.set(agent, own);
    else this.forget(agent);
  }

  forget(agent: Did): void {
    this.#offers.delete(agent);
  }

  /** An agent's concurrency limit, if the agent announced a limit. */
  capacityOf(agent: Did): number | undefined {
    return Math.max(0, ...this.#offersOf(agent).map(({ record }) => record.capacity ?? 0)) || undefined;
  }

  /** How well each of these agents' own capabilities fit the text; 0 for agents without any that the viewer may see. */
  match(text: string, agents: readonly Did[], viewer: Seeker): readonly Match[] {
    const query = this.#vectors.embed(text);
    return agents.map((agent) => {
      const seen = this.#offersOf(agent).filter(({ record }) => isInAudience(record, viewer));
      return { agent, similarity: Math.max(0, ...seen.map(({ vector }) => dot(query, vector))) };
    });
  }
}
