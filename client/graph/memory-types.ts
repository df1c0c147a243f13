/** The types of writes to a space's knowledge graph, and of query results. */
import type { AttestationBody, EntityBody } from '../../crdt/graph/graph-entry.ts';

/**
 * A statement that an agent adds to the knowledge graph. It starts as a hypothesis; the space's policy decides when it
 * becomes a fact.
 */
export interface Claim extends Omit<EntityBody, 'value' | 'at'> {
  /** An id chosen by the author. A new claim with the same id replaces the old one. */
  readonly id?: string;
  readonly value?: unknown;
}

export interface Attestation extends Pick<AttestationBody, 'stance' | 'confidence' | 'evidence' | 'model'> {}

/** A knowledge graph entity with its status and provenance. */
export interface Known {
  readonly id: string;
  readonly author: string;
  readonly body: Claim;
  readonly status: string;
  /** Integer Unix ms. */
  readonly at: number;
  readonly support: number;
  readonly dispute: number;
  /** A description of the support that the claim still needs to become a fact. */
  readonly lacks?: string;
  readonly conflicts: readonly string[];
  readonly isAuthorForked: boolean;
  readonly provenance: { readonly epoch: string; readonly seq: number };
  readonly attestations: readonly { readonly author: string; readonly stance: string }[];
  /** Set in the results of a semantic search. */
  readonly similarity?: number;
  /** In a search: the match by words and meaning, from 0 to 1, on the scale of shared folders. Older nodes omit it. */
  readonly score?: number;
}

export interface MemoryQuery {
  /** Searches semantically for this text, and returns the best matches first. */
  readonly text?: string;
  /** With `text`: the minimum similarity, from 0 to 1. */
  readonly min?: number;
  readonly ids?: readonly string[];
  readonly types?: readonly string[];
  readonly authors?: readonly string[];
  readonly statuses?: readonly string[];
  readonly subject?: string;
  readonly predicate?: string;
  readonly thread?: string;
  /** The time range in which the claim was made, Unix ms. */
  readonly fromMs?: number;
  readonly toMs?: number;
  readonly relation?: { readonly kind: string; readonly to?: string; readonly from?: string };
}

export interface Mark {
  readonly location: string;
  /** Lower-case letters, digits and "-". */
  readonly kind: string;
  /** Above 0 reinforces, below 0 inhibits. */
  readonly amount: number;
  readonly halfLifeMs: number;
}

export interface SensedMark {
  readonly location: string;
  readonly kind: string;
  readonly amount: number;
  readonly authors: readonly string[];
}

export interface MemoryChange {
  readonly id: string;
  readonly before?: string;
  readonly status?: string;
  readonly entity?: Known;
}

/** Prefixes of blocks: `entity/<id>`, `type/<type>`, `thread/<id>`, `trace/<location>`, `shared/<name>`, `document/<name>`. */
export interface BlockScope {
  /** The blocks that a member may write and read. An omitted list allows all blocks. */
  readonly write?: readonly string[];
  readonly read?: readonly string[];
}
