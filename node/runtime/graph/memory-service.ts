/**
 * Drives shared memory: one replica for each space of a local agent. Agents write, attest and ask; other holders
 * of a space get signed frames and compare heads (`memory-exchange.ts`).
 */

import {
  readMemoryBody,
  readPolicy,
  type Scopes,
  scopesIn,
  standingIn,
  writeCuts,
} from '../../../crdt/exchange/index.ts';
import { type CertifiedClaim, choosePolicy, type Independence, type Policy } from '../../../crdt/index.ts';
import type { Did, NodeId, SpaceId } from '../../../protocol/brand.ts';
import { accept, type Checked, refuse } from '../../../protocol/errors.ts';
import type { JsonObject } from '../../../protocol/json.ts';
import type { EdgeMessage } from '../../../protocol/messages.ts';
import type { Members } from '../../../protocol/records.ts';
import type { PeerCore } from '../core/index.ts';
import type { DecisionOutcome } from '../decisions/index.ts';
import type { LocalAgent, PresenceModule, Speaker } from '../presence/index.ts';
import { readCertified } from './memory-certificates.ts';
import { createMemoryExchange } from './memory-exchange.ts';
import { listStoredSpaces } from './memory-history.ts';
import { createMemoryLook, type MemoryLook } from './memory-look.ts';
import type { MeaningComponents } from './memory-nearest.ts';
import type { ChangeMembers } from './memory-scopes.ts';
import { createMemorySpace, type MemorySpace } from './memory-space.ts';
import { createVouchers, readOwners } from './memory-standing.ts';
import { createMemoryWatch } from './memory-watch.ts';
import { serveMemory } from './serve-memory.ts';

export interface MemoryServiceComponents extends MeaningComponents {
  readonly core: PeerCore;
  readonly presence: PresenceModule;
  readonly membersOf: (space: SpaceId) => Members | undefined;
  /** Nodes, other than this one, with an agent in the space; sorted. */
  readonly holdersOf: (space: SpaceId) => readonly NodeId[];
  readonly changeMembers: ChangeMembers;
  /** A need asks for help by itself, in its agent's name. */
  readonly speaker: Speaker;
}

export interface MemoryServiceInit {
  /** For spaces that state no policy, the commons among them. */
  readonly independence?: Independence | undefined;
  /** Who answers for a node; a node for itself unless told. */
  readonly ownerOf?: ((node: NodeId) => Did) | undefined;
}

/** Messages of agents that this desk answers; `query` only for `memoryKinds`. */
export interface MemoryService extends MemoryLook {
  /** Take a message of a local agent; false when it is not about memory. */
  serve(agent: LocalAgent, message: EdgeMessage): boolean;
  /** The agent is gone: its subscriptions end. */
  forget(agent: Did): void;
  onPacket(from: NodeId, body: JsonObject): void;
  membersChanged(space: SpaceId): void;
  /** A node can be reached again. */
  greetNode(node: NodeId): void;
  /** An agent's attachment is known now. */
  located(agent: Did): void;
  /** How far each chain of an author goes, for the record that removes it. */
  cutsOf(space: SpaceId, author: Did): readonly string[];
  /** A decision that this node has verified came to an end: it may make a claim a fact. */
  learnDecision(outcome: DecisionOutcome): void;
  space(space: SpaceId): MemorySpace | undefined;
  start(): void;
  stop(): void;
}

/** Spaces open at once. Judgement. */
const spacesMax = 1_024;
/** A dissolved space stays open for so long after its last use. Judgement: all holders have its last frames by then. */
const overMs = 30_000;

export function createMemoryService(
  components: MemoryServiceComponents,
  init: MemoryServiceInit,
): MemoryService {
  const { core, presence, vectors, membersOf } = components;
  const { registry, local: agents } = presence;
  const ownerOf = init.ownerOf ?? ((node: NodeId) => node);
  const vouchers = createVouchers(core, registry, tellOwner);
  const spaces = new Map<SpaceId, MemorySpace>();
  const certified = new Map<SpaceId, CertifiedClaim[]>();
  const exchange = createMemoryExchange({
    core,
    vouchers,
    holders,
    linkOf: (agent) => agents.get(agent)?.link,
  });
  const watch = createMemoryWatch({
    core,
    agents,
    space: (id) => spaces.get(id),
    isMember,
    speaker: components.speaker,
  });

  // Spaces.

  function isMember(id: SpaceId, agent: Did): boolean {
    return id === 'commons' || membersOf(id)?.members.some((one) => one.agent === agent) === true;
  }

  /** Who answers for whom: independence of owners rests on it. */
  function tellOwner(author: Did): void {
    const owners = readOwners(vouchers.list(author), ownerOf);
    for (const space of spaces.values()) space.tellGraph({ type: 'owners-known', owners });
  }

  function open(id: SpaceId): MemorySpace {
    closeLater(id);
    const known = spaces.get(id);
    if (known !== undefined) return known;
    const membership = standingIn(id, vouchers, () => membersOf(id));
    const space = createMemorySpace(
      {
        core,
        membership,
        vectors,
        send: (effect) => core.turn.afterCommit(() => exchange.send(id, effect)),
        onGraph: (effect) => watch.onGraph(id, effect),
        onDocuments: (fresh) => watch.onDocuments(id, fresh),
        onChanged: (changes) => exchange.tellFollowers(space, changes),
        onFrozen: (author, epoch, seq) => core.note({ kind: 'author-forked', space: id, author, epoch, seq }),
      },
      id,
    );
    spaces.set(id, space);
    space.setPolicy(policyOf(id));
    space.setScopes(scopesOf(id));
    space.tellGraph({ type: 'owners-known', owners: readOwners(vouchers.list(), ownerOf) });
    space.tellGraph({ type: 'claims-certified', claims: certified.get(id) ?? [] });
    space.give({ type: 'start' });
    return space;
  }

  function isOver(id: SpaceId): boolean {
    return membersOf(id)?.closed === true;
  }

  /** Every job leaves a dissolved space. Its memory stays on disk, and is opened again for who asks. */
  function closeLater(id: SpaceId): void {
    if (!isOver(id)) return;
    core.timers.apply(
      'memory',
      { type: 'set-timer', timer: id, dueAtMs: core.clock.nowMs() + overMs },
      () => {
        spaces.get(id)?.close();
        spaces.delete(id);
      },
    );
  }

  function scopesOf(id: SpaceId): Scopes {
    return scopesIn(membersOf(id)?.policy);
  }

  function policyOf(id: SpaceId): Policy {
    return readPolicy(membersOf(id)?.policy) ?? choosePolicy(init.independence);
  }

  function holders(id: SpaceId): readonly NodeId[] {
    return id === 'commons' ? core.transport.peers() : components.holdersOf(id);
  }

  function isOurs(id: SpaceId): boolean {
    if (id === 'commons') return agents.list().length > 0;
    return membersOf(id)?.members.some(({ agent }) => agents.get(agent as Did) !== undefined) === true;
  }

  function onPacket(from: NodeId, object: JsonObject): void {
    const read = core.decoding.readBody(object, readMemoryBody);
    if (!read.ok) return core.countIgnored('memory', read.refusal.code);
    const body = read.value;
    const id = body.space as SpaceId;
    if (!isOurs(id)) return core.countIgnored('memory', 'no-member-here');
    if (!holders(id).includes(from)) return core.countIgnored('memory', 'not-a-holder');
    if (!spaces.has(id) && spaces.size >= spacesMax) return core.countIgnored('memory', 'too-many-spaces');
    if (!spaces.has(id) && isOver(id)) return core.countIgnored('memory', 'space-is-over');
    const space = spaces.get(id) ?? open(id);
    space.isHeard = true;
    const done = exchange.applyBody(space, from, body);
    if (!done.ok) core.countIgnored('memory', done.refusal.code);
  }

  /** The space, when the agent belongs to it. */
  function enter(agent: LocalAgent, id: SpaceId): Checked<MemorySpace> {
    if (!isMember(id, agent.did))
      return refuse('AMP-1401', 'Only members read and write the memory of a space.', 'space');
    if (!spaces.has(id) && spaces.size >= spacesMax)
      return refuse('AMP-1707', `A node keeps the memory of at most ${spacesMax} spaces.`, 'space');
    return accept(open(id));
  }

  function mayFollow(agent: Did, { id, scopes }: MemorySpace): boolean {
    return isMember(id, agent) && scopes().mayReadAll(agent);
  }

  /** An agent is back: what it wrote while the clock was ahead can be signed again, with the right time. */
  function redate(space: MemorySpace, agent: LocalAgent | undefined): void {
    if (agent?.link === undefined) return;
    vouchers.admitAttachments([agent.attachment]);
    const key = agent.isHosted ? undefined : (agent.attachment.sessionKey as Did);
    space.openWriter(agent.did, key, String(membersOf(space.id)?.version ?? 0));
  }

  function start(): void {
    for (const id of listStoredSpaces(core.store)) if (isOurs(id) && !isOver(id)) open(id);
  }

  return {
    serve: serveMemory({ ...components, spaces, vouchers, exchange, watch, enter, mayFollow, holders }),
    forget(did) {
      watch.forget(did, spaces.values());
      exchange.unfollow(did);
    },
    onPacket,
    membersChanged(id) {
      const space = spaces.get(id);
      if (space === undefined) return;
      closeLater(id);
      space.setPolicy(policyOf(id));
      space.setScopes(scopesOf(id));
      for (const agent of exchange.followers(id)) if (!mayFollow(agent, space)) exchange.unfollow(agent, id);
      space.give({ type: 'membership-changed' });
      space.greet();
    },
    greetNode(node) {
      for (const space of spaces.values()) if (holders(space.id).includes(node)) space.greet(node);
    },
    located(agent) {
      for (const space of spaces.values()) {
        if (!isMember(space.id, agent)) continue;
        space.give({ type: 'membership-changed' });
        if (space.isAhead(agent)) core.turn.beforeCommit(() => redate(space, agents.get(agent)));
      }
    },
    cutsOf(id, author) {
      const heads = spaces.get(id)?.replica.heads() ?? [];
      return writeCuts(heads.filter((head) => head.author === author && head.seq >= 0));
    },
    learnDecision(outcome) {
      const claim = readCertified(outcome, membersOf(outcome.space), core.keys.hash);
      if (claim === undefined) return;
      certified.set(outcome.space, [...(certified.get(outcome.space) ?? []), claim]);
      spaces.get(outcome.space)?.tellGraph({ type: 'claims-certified', claims: [claim] });
    },
    // The commons are everybody's: there they are, with nothing written yet.
    ...createMemoryLook({
      ...components,
      find: (id) => (id === 'commons' || (isOver(id) && isOurs(id)) ? open(id) : spaces.get(id)),
    }),
    space: (id) => spaces.get(id),
    start,
    stop() {
      for (const space of spaces.values()) space.close();
    },
  };
}
