/** Creates the knowledge-graph service on first use, because most nodes of a large mesh never need it. */

import { frameBucket } from '../../../crdt/index.ts';
import type { SpaceId } from '../../../protocol/brand.ts';
import { isCommons } from '../../../protocol/identity/environment.ts';
import type { EdgeMessage } from '../../../protocol/messages.ts';
import { hasRows, type PeerCore } from '../core/index.ts';
import type { LocalAgent, PresenceModule, Speaker } from '../presence/index.ts';
import type { HandoverService, SpaceService } from '../spaces/index.ts';
import type { TokenService } from '../tokens/index.ts';
import { EnvironmentGraphs } from './environment-graphs.ts';
import type { CallHistories } from './erasure/erase-requests.ts';
import type { GraphHost } from './graph-host.ts';
import type { SemanticSearchComponents } from './memory-semantic-search.ts';
import { createMemoryService, type MemoryService, type MemoryServiceInit } from './memory-service.ts';
import { listStoredOwnGraphs } from './own-graphs.ts';

export interface MemoryComponents extends SemanticSearchComponents {
  readonly core: PeerCore;
  readonly tokens: TokenService;
  readonly host?: GraphHost | undefined;
  readonly presence: PresenceModule;
  readonly spaces: SpaceService;
  readonly handover: HandoverService;
  readonly speaker: Speaker;
  readonly histories: CallHistories;
}

/** Message types that never involve the knowledge graph, and so must not create the service. */
const ofOthers = new Set<EdgeMessage['type']>([
  'ping',
  'pong',
  'receipt',
  'announce',
  'withdraw',
  'judge',
  'report_work',
  'decide',
  'vote',
  'records',
]);

export class GraphModule {
  readonly #parts: MemoryComponents;
  readonly #init: MemoryServiceInit;
  #made: MemoryService | undefined;
  readonly environments: EnvironmentGraphs;

  constructor(parts: MemoryComponents, init: MemoryServiceInit) {
    this.#parts = parts;
    this.#init = init;
    this.environments = new EnvironmentGraphs(parts.core);
  }

  /** Returns the service, creating it if necessary. */
  get service(): MemoryService {
    if (this.#made !== undefined) return this.#made;
    const { spaces, handover } = this.#parts;
    this.#made = createMemoryService(
      {
        ...this.#parts,
        membersOf: (space) => (isCommons(space) ? undefined : spaces.machine.members(space)),
        holdersOf: (space) => spaces.holders(space),
        changeMembers: (space, owner, change) => handover.changeMembers(space, owner, change),
      },
      this.#init,
    );
    this.#made.start(spaces.machine.spaces());
    return this.#made;
  }

  /** Handles a local agent's message. Returns false if the message is not for the knowledge graph. */
  serve(agent: LocalAgent, message: EdgeMessage): boolean {
    return !ofOthers.has(message.type) && this.service.serve(agent, message);
  }

  /** Returns the service only if it already exists. */
  get made(): MemoryService | undefined {
    return this.#made;
  }

  /**
   * Counts the members' writes to a space's knowledge graph. The owner is excluded because its writes describe the job.
   */
  claimCountOf(space: SpaceId): number {
    const heads = this.#made?.space(space)?.replica.heads() ?? [];
    const owner = this.#parts.spaces.machine.members(space)?.owners[0];
    return heads.filter((head) => head.author !== owner).reduce((sum, head) => sum + head.seq, 0);
  }

  /** How many frames of the commons other nodes have and this one lacks. */
  get commonsLag(): number {
    return this.#made?.space('commons' as SpaceId)?.replica.missingCount() ?? 0;
  }

  /** Deletes this node's copy of the commons and of the environments' own graphs. */
  deleteCommons(): void {
    for (const id of ['commons' as SpaceId, ...listStoredOwnGraphs(this.#parts.core)]) {
      this.#made?.deleteSpace(id);
    }
  }

  start(): void {
    if (hasRows(this.#parts.core.store, frameBucket)) void this.service;
  }
}
