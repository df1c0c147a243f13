/**
 * An agent's API for the knowledge graph of a space: add claims, support or dispute them, query, and deposit traces.
 */

import type { Agent } from '../connection/index.ts';
import { makeId, senseTraces } from '../connection/index.ts';
import { type FollowInit, followMemory, type MemoryCopy } from './copy.ts';
import type {
  Attestation,
  BlockScope,
  Claim,
  ErasedClaim,
  Known,
  KnownRelation,
  Listed,
  Mark,
  MemoryChange,
  MemoryQuery,
  MemorySearch,
  SensedMark,
} from './memory-types.ts';
import { toListed } from './memory-types.ts';
import { type BindInit, type BoundDocument, bindDocument } from './shared-document.ts';
import { openSharedValues, type SharedValues } from './shared-values.ts';
import { type MemoryMessage, writeOnce, writeSurely } from './writing.ts';

export interface Memory extends SharedValues {
  readonly space: string;
  /** Resolves with the entity's id once it is on the node's disk. Sent again after a lost connection. */
  claim(claim: Claim): Promise<string>;
  /** @internal The same edit retracts these claims. */
  claim(claim: Claim, retracts: readonly string[]): Promise<string>;
  attest(target: string, attestation: Attestation | Attestation['stance']): Promise<void>;
  /** `kind` may be your own, such as `works-at`. Resolves with the relation's id, which `retract` takes. */
  relate(kind: string, from: string, to: string): Promise<string>;
  retract(entity: string, reason?: string): Promise<void>;
  /**
   * For the author or an operator: erases all versions of a claim on every node. The claim's id cannot be used
   * again.
   */
  erase(entity: string): Promise<ErasedClaim>;
  /** Vote which side of a conflict to keep. */
  resolve(conflict: string, keep: string, reason?: string): Promise<void>;
  query(query?: MemoryQuery): Promise<Listed<Known>>;
  /** Like `query`, with all notices about the result. */
  search(query: MemoryQuery): Promise<MemorySearch>;
  /** Lists relations by id. With `entity`, only the relations that start or end at that entity. */
  relations(filter?: {
    readonly entity?: string;
    readonly kind?: string;
    readonly after?: string;
  }): Promise<Listed<KnownRelation & { readonly id: string }>>;
  /** A shortest path of up to eight relations. If it is empty and not cut, no path exists. */
  path(
    from: string,
    to: string,
    init?: { readonly kinds?: readonly string[]; readonly hops?: number },
  ): Promise<Listed<KnownRelation>>;
  conflicts(status?: 'open' | 'resolved'): Promise<Listed<Record<string, unknown>>>;
  /** Lists open questions, needs, goals, requirements and gaps. */
  open(): Promise<Listed<Known>>;
  /** Finds solved problems that are semantically similar, to avoid repeating work. */
  isKnown(problem: string, min?: number): Promise<readonly Known[]>;
  /**
   * Deposits a trace. The deposit is not resent after a lost connection, because counting it twice is worse than
   * losing it.
   */
  deposit(mark: Mark): Promise<void>;
  sense(location: string, isPrefix?: boolean): Promise<readonly SensedMark[]>;
  /** Write a document together with the other members: a Yjs document that any editor can bind to. */
  document(name: string, init?: BindInit): BoundDocument;
  /**
   * For space owners: sets which blocks each member (by DID or `*`) may write and read. Without scopes, everything is
   * allowed. Earlier writes under a revoked permission remain, unless `keep` is false.
   */
  setScopes(scopes?: Readonly<Record<string, BlockScope>>, keep?: boolean): Promise<void>;
  /** Keep a verified copy of the space: it answers without a node, and sends what was written meanwhile. */
  follow(init?: FollowInit): Promise<MemoryCopy>;
  /** Subscribes to changes that match a filter. Returns a function that unsubscribes. */
  subscribe(
    filter: Omit<MemoryQuery, 'text' | 'min' | 'limit' | 'asOfMs'>,
    listener: (change: MemoryChange) => void,
  ): () => void;
}

interface Notices {
  readonly isCut?: boolean;
  readonly pendingEmbeddings?: number;
  readonly missingFrames?: number;
  readonly missingTexts?: number;
}

/** The memory of a space that the agent is a member of, or of the `commons`. Every method throws what the node answers. */
export function openMemory(agent: Agent, space: string): Memory {
  async function request<Item>(what: string, filter: object = {}, text?: string, limit?: number) {
    const asked = { ...(text !== undefined && { text }), ...(limit !== undefined && { limit }) };
    const answer = await agent.askNode({ type: 'query', what, filter: { space, ...filter }, ...asked });
    return { items: answer.items as Item[], notices: (answer.explain ?? {}) as Notices };
  }

  async function ask<Item>(...question: Parameters<typeof request>): Promise<Listed<Item>> {
    const { items, notices } = await request<Item>(...question);
    return toListed(items, notices.isCut === true);
  }

  const write = async (message: MemoryMessage): Promise<string> =>
    (await writeSurely(agent, space, message)).entity;

  return {
    space,
    claim: ({ expiresAt, ...claim }: Claim, retracts?: readonly string[]) =>
      write({
        type: 'claim',
        claim: { id: makeId(), ...claim },
        ...(expiresAt !== undefined && { expiresAt }),
        ...(Array.isArray(retracts) && retracts.length > 0 && { retracts }),
      }),
    erase: (entity) => writeSurely<ErasedClaim>(agent, space, { type: 'retract', entity, erase: true }),
    async attest(target, said) {
      const attestation = typeof said === 'string' ? { stance: said } : said;
      await write({ type: 'attest', attestation: { target, ...attestation } });
    },
    relate: (kind, from, to) => write({ type: 'relate', relation: { kind, from, to } }),
    async retract(entity, reason) {
      await write({ type: 'retract', entity, ...(reason === undefined ? {} : { reason }) });
    },
    async resolve(conflict, keep, reason) {
      const why = reason === undefined ? {} : { reason };
      await write({ type: 'attest', attestation: { conflict, keep, ...why } });
    },
    query: ({ text, limit, ...filter } = {}) => ask<Known>('graph', filter, text, limit),
    async search({ text, limit, ...filter }) {
      const { items, notices } = await request<Known>('graph', filter, text, limit);
      const { isCut = false, pendingEmbeddings = 0, missingFrames = 0, missingTexts = 0 } = notices;
      return { items, isCut, pendingEmbeddings, missingCount: missingFrames + missingTexts };
    },
    relations: (filter) => ask('relations', filter),
    path: (from, to, init) => ask('path', { from, to, ...init }),
    conflicts: (status) => ask('conflicts', status === undefined ? {} : { status }),
    open: () => ask<Known>('open'),
    isKnown: (problem, min) => ask<Known>('known', min === undefined ? {} : { min }, problem),
    async deposit(mark) {
      await writeOnce(agent, space, { type: 'deposit', ...mark });
    },
    sense: (location, isPrefix = false) => senseTraces(agent, space, location, isPrefix),
    async setScopes(scopes, keep) {
      const stated = { ...(scopes === undefined ? {} : { scopes }), ...(keep === undefined ? {} : { keep }) };
      await writeOnce(agent, space, { type: 'scope', ...stated });
    },
    document: (name, init) => bindDocument(agent, space, name, init),
    ...openSharedValues(agent, space),
    follow: (init) => followMemory(agent, space, init),
    subscribe: (filter, listener) =>
      agent.subscribe({ topic: 'graph', space, ...filter }, (event) => {
        for (const change of event.changes as MemoryChange[]) listener(change);
      }),
  };
}
