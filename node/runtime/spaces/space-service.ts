/** Drives the space machine: opens spaces, changes their members, passes entries on and keeps the holders in step. */

import type { Did, NodeId, SpaceId } from '../../../protocol/brand.ts';
import { compareText } from '../../../protocol/bytes.ts';
import { CompactMap } from '../../../protocol/compact-map.ts';
import { matchReceived } from '../../../protocol/decode.ts';
import type { JsonObject } from '../../../protocol/json.ts';
import type { Envelope } from '../../../protocol/messages.ts';
import {
  attachmentSignature,
  isMembersAuthorized,
  type Members,
  membersSchema,
  membersSignature,
  recordDomains,
} from '../../../protocol/records.ts';
import { checkSignature, hashObject, signObject, type Verified } from '../../../protocol/signing.ts';
import { type Quarantined, removedIn, whyQuarantined } from '../../../protocol/space/moderation.ts';
import type { SpaceEntry } from '../../../protocol/space/space-content.ts';
import {
  entryBucket,
  membersBucket,
  type SpaceEffect,
  type SpaceInput,
  SpaceMachine,
  type SpacePacket,
} from '../../../protocol/space/space-machine.ts';
import type { PeerCore, SealedEnvelope, TimerOwner } from '../core/index.ts';
import { encodeEntries, encodePacket, type PacketOf, Turns } from '../core/index.ts';
import type { LocalAgent, PresenceModule } from '../presence/index.ts';
import { RollCall } from '../tokens/index.ts';
import { listQuarantined } from './entry-gate.ts';

export interface SpaceServiceComponents {
  readonly core: PeerCore;
  readonly presence: PresenceModule;
  readonly listener: {
    /** An entry is new here: hand it to the local members. */
    readonly onEntry: (message: SealedEnvelope, wasHeld?: boolean) => void;
    readonly onMembers: (record: Members, added: readonly Did[], removed: readonly Did[]) => void;
  };
}

export class SpaceService implements TimerOwner {
  readonly #parts: SpaceServiceComponents;
  readonly #core: PeerCore;
  readonly machine = new SpaceMachine();
  /** Opened envelopes of entries on their way through the machine. */
  readonly #opened = new CompactMap<string, SealedEnvelope>();
  readonly #holdersOf = new CompactMap<SpaceId, Holders>();
  readonly #turns: Turns;
  readonly rollCall: RollCall;

  constructor(parts: SpaceServiceComponents) {
    this.#parts = parts;
    this.#core = parts.core;
    this.#turns = new Turns(parts.core.rng, fanOut);
    this.rollCall = new RollCall(parts.core, 'moderation');
    this.#load();
  }

  #step(input: SpaceInput): void {
    for (const effect of this.machine.step(input)) this.#perform(effect);
  }

  onTimer(timer: string, atMs: number): void {
    this.#step({ type: 'timer-fired', timer, atMs });
  }

  #perform(effect: SpaceEffect): void {
    switch (effect.type) {
      case 'persist':
        this.#core.turn.persist(effect.bucket, effect.key, effect.value);
        return;
      case 'set-timer':
      case 'cancel-timer':
        this.#core.timers.apply('space', effect, this);
        return;
      case 'ignored':
        this.#core.countIgnored('space', effect.reason);
        return;
      case 'entry-added': {
        const message = this.#opened.get(effect.entry.id);
        if (message !== undefined) this.#announce(message);
        return;
      }
      case 'members-changed':
        this.#parts.listener.onMembers(effect.record, effect.added, effect.removed);
        // Who comes new has all to learn; the others were told by the owner, and compare soon.
        if (effect.added.some((agent) => this.#parts.presence.local.get(agent) !== undefined))
          this.#compareInTurn(effect.record.space as SpaceId);
        return;
      case 'find-holders':
        this.#compareInTurn(effect.space);
        return;
      case 'send-packet':
        this.#core.turn.afterCommit(() => this.#send(effect.node, effect.packet));
    }
  }

  #announce(message: SealedEnvelope, wasHeld = false): void {
    const { space, id, from, name } = message.envelope;
    const why = whyQuarantined(this.machine.members(space as SpaceId), message.envelope);
    if (why === undefined) this.#parts.listener.onEntry(message, wasHeld);
    else if (!wasHeld) this.#core.note({ kind: 'quarantined', space, id, from, name, why });
  }

  #send(node: NodeId, packet: SpacePacket): void {
    if (packet.kind !== 'entries') {
      const body = packet as PacketOf<'space'>['body'];
      return this.#core.transport.send(node, encodePacket({ packet: 'space', attachments: [], body }));
    }
    const authors = packet.texts.map((text) => (JSON.parse(text) as { from: Did }).from);
    this.#core.transport.send(
      node,
      encodeEntries(packet.texts, this.#parts.presence.attachments.textsOf(new Set(authors))),
    );
  }

  /** Compare notes on a space with this node now, if it is a holder. */
  greet(space: SpaceId, node: NodeId): void {
    if (this.holders(space).includes(node)) this.#compare(space, [node]);
  }

  #compareInTurn(space: SpaceId): void {
    this.#compare(space, this.#turns.next(space, this.holders(space)));
  }

  #compare(space: SpaceId, nodes: readonly NodeId[]): void {
    if (nodes.length > 0) this.#step({ type: 'holders-found', space, nodes, atMs: this.#core.clock.nowMs() });
  }

  /** Asked with each packet of a space, and the same until the members or an attachment change. */
  holders(space: SpaceId): readonly NodeId[] {
    const record = this.machine.members(space);
    if (record === undefined) {
      this.#holdersOf.delete(space);
      return nobody;
    }
    const known = this.#holdersOf.get(space);
    if (known?.record === record && known.registryVersion === this.#parts.presence.registry.version)
      return known.nodes;
    const nodes = this.#findHolders(record);
    this.#holdersOf.set(space, { record, registryVersion: this.#parts.presence.registry.version, nodes });
    return nodes;
  }

  #findHolders({ members }: Members): readonly NodeId[] {
    const nodes = members.map(
      (member) => this.#parts.presence.registry.locate(member.agent as Did)?.node as NodeId | undefined,
    );
    return [...new Set(nodes)]
      .filter((node): node is NodeId => node !== undefined && node !== this.#core.self)
      .sort(compareText);
  }

  /** Members of all spaces here that are attached elsewhere; sorted. */
  companions(): readonly Did[] {
    const members = this.machine.spaces().flatMap((space) => this.machine.members(space)?.members ?? []);
    const dids = new Set(members.map((member) => member.agent as Did));
    return [...dids].filter((did) => this.#parts.presence.local.get(did) === undefined).sort(compareText);
  }

  /** The spaces that this agent is a member of, as far as known here. */
  spacesOf(agent: Did): readonly SpaceId[] {
    return this.machine.spaces().filter((space) => this.machine.isMember(space, agent));
  }

  /** Holders of the spaces that this agent belongs to; sorted. */
  nodesBeside(agent: Did): readonly NodeId[] {
    return [...new Set(this.spacesOf(agent).flatMap((space) => this.holders(space)))].sort(compareText);
  }

  #sign(owner: LocalAgent, draft: Omit<Members, 'sig' | 'signer' | 'key' | 'attachment'>): Members {
    const authority = owner.isHosted
      ? {}
      : { key: owner.attachment.sessionKey, attachment: owner.attachment };
    const key = owner.isHosted ? owner.did : (owner.attachment.sessionKey as Did);
    return signObject(this.#core.keys, key, recordDomains.members, {
      ...draft,
      signer: owner.did,
      ...authority,
    });
  }

  #see(record: Members): void {
    const space = record.space as SpaceId;
    const isSamePolicy =
      JSON.stringify(record.policy) === JSON.stringify(this.machine.members(space)?.policy);
    const held = isSamePolicy ? [] : this.quarantined(space);
    this.#step({
      type: 'members-seen',
      record: record as Verified<Members>,
      hash: hashObject(this.#core.keys, record),
      atMs: this.#core.clock.nowMs(),
    });
    for (const { entry } of held)
      this.#announce({ envelope: entry as Verified<Envelope>, text: JSON.stringify(entry) }, true);
  }

  /** Open a space, if it is not open: its owner is the only member at first. */
  ensure(space: SpaceId, owner: LocalAgent, policy: JsonObject | undefined): Members {
    const known = this.machine.members(space);
    if (known !== undefined) return known;
    const atMs = this.#core.clock.nowMs();
    const record = this.#sign(owner, {
      record: 'members',
      mesh: this.#core.mesh,
      space,
      version: 1,
      prev: '',
      owners: [owner.did],
      members: [{ agent: owner.did, joinedAt: atMs, name: owner.name }],
      ...(policy === undefined ? {} : { policy: policy as Record<string, unknown> }),
      at: atMs,
    });
    this.#see(record);
    return record;
  }

  /** Write the next version of the members, as one of the owners; `undefined` when it is not written. */
  change(
    space: SpaceId,
    owner: LocalAgent,
    edit: (members: Members) => Partial<Members>,
  ): Members | undefined {
    const known = this.machine.members(space);
    if (known === undefined || !known.owners.includes(owner.did)) return undefined;
    const { sig: _sig, signer: _signer, key: _key, attachment: _attachment, ...body } = known;
    const before = this.holders(space);
    const next = this.#sign(owner, {
      ...body,
      ...edit(known),
      version: known.version + 1,
      prev: hashObject(this.#core.keys, known),
      at: this.#core.clock.nowMs(),
    });
    this.#see(next);
    // Whoever is removed is told as well.
    for (const node of [...new Set([...before, ...this.holders(space)])].sort(compareText))
      this.#core.turn.afterCommit(() => this.#send(node, { kind: 'members', records: [next] }));
    return next;
  }

  /** Show a node the members of a space. */
  sendMembers(node: NodeId, space: SpaceId): void {
    const record = this.machine.members(space);
    if (record !== undefined)
      this.#core.turn.afterCommit(() => this.#send(node, { kind: 'members', records: [record] }));
  }

  /** Take in a member record from elsewhere; false when it is provably bad. */
  admitMembers(record: Members): boolean {
    if (record.mesh !== this.#core.mesh || !isMembersAuthorized(record)) return false;
    if (
      record.attachment !== undefined &&
      !checkSignature(this.#core.keys, attachmentSignature(record.attachment))
    )
      return false;
    if (!checkSignature(this.#core.keys, membersSignature(record))) return false;
    const isOurs = record.members.some(
      (member) => this.#parts.presence.local.get(member.agent as Did) !== undefined,
    );
    if (isOurs || this.machine.members(record.space as SpaceId) !== undefined) this.#see(record);
    return true;
  }

  /** Words of a removed member count only from a node that still holds the space, which had them before it heard. */
  add(message: SealedEnvelope, isFromHolder = false): void {
    const { id, space, from, at, type } = message.envelope;
    const record = this.machine.members(space as SpaceId);
    if (!isFromHolder && record !== undefined && removedIn(record, from) !== undefined)
      return this.#core.countIgnored('space', 'removed-writes');
    if (type !== 'leave' && this.#wasReader(space as SpaceId, from as Did, at))
      return this.#core.countIgnored('space', 'reader-writes');
    this.#opened.set(id, message);
    const entry: SpaceEntry = { id, space: space as SpaceId, from: from as Did, at, text: message.text };
    this.#step({ type: 'entry-seen', entry, atMs: this.#core.clock.nowMs() });
    if (this.machine.entry(space as SpaceId, id) !== undefined) this.#opened.delete(id);
    if (this.#opened.size > openedMax) this.#opened.delete(this.#opened.keys().next().value!);
  }

  /** All that was said in the space, in its order, but for what waits in quarantine. */
  envelopes(space: SpaceId): readonly Envelope[] {
    const record = this.machine.members(space);
    const all = this.machine.entries(space).map((entry) => JSON.parse(entry.text) as Envelope);
    return all.filter((entry) => whyQuarantined(record, entry) === undefined);
  }

  quarantined(space: SpaceId): readonly Quarantined[] {
    return listQuarantined(this.machine, space);
  }

  /** An owner's node wants its new record confirmed, or another node confirms ours. */
  onModeration(from: NodeId, body: JsonObject): void {
    this.rollCall.onPacket(from, body, () => {
      const read = matchReceived(membersSchema, body.record);
      if (!read.ok || !this.admitMembers(read.value)) return { follows: false };
      const { version, sig } = this.machine.members(read.value.space as SpaceId) ?? read.value;
      return { follows: version > read.value.version || sig === read.value.sig };
    });
  }

  /** A node whose only member was removed is told so, if it missed that, and nothing else. */
  #turnAway(node: NodeId, space: SpaceId, version: number): boolean {
    const record = this.machine.members(space);
    if (record?.removed === undefined || this.holders(space).includes(node)) return false;
    const removals = record.removed
      .filter(({ agent }) => this.#parts.presence.registry.locate(agent as Did)?.node === node)
      .flatMap(({ agent }) => removedIn(record, agent) ?? []);
    if (removals.some((removal) => version < removal)) this.sendMembers(node, space);
    return removals.length > 0;
  }

  /** Who wrote before, left and came back to read, wrote what it wrote. */
  #wasReader(space: SpaceId, agent: Did, at: number): boolean {
    const member = this.machine.members(space)?.members.find((one) => one.agent === agent);
    return member?.reader === true && at >= member.joinedAt;
  }

  /** The agent belongs to the space to read along only. */
  isReader(space: SpaceId, agent: Did): boolean {
    return this.machine.members(space)?.members.find((member) => member.agent === agent)?.reader === true;
  }

  onPacket(node: NodeId, { body, attachments }: PacketOf<'space'>): void {
    if (!this.#parts.presence.attachments.admitAll(attachments))
      return this.#core.countIgnored('space', 'bad-attachment');
    if (body.kind === 'members') {
      for (const record of body.records)
        if (!this.admitMembers(record)) this.#core.countIgnored('space', 'bad-members');
      return;
    }
    if (body.kind === 'entries') {
      for (const object of body.envelopes) this.#admitEntry(node, object as JsonObject);
      return;
    }
    if (
      body.kind === 'digest' &&
      body.digests.some((one) => this.#turnAway(node, one.space as SpaceId, one.version))
    )
      return;
    const isHolder = body.kind === 'pull' && this.holders(body.space as SpaceId).includes(node);
    this.#step({
      type: 'packet',
      node,
      packet: body as unknown as SpacePacket,
      isHolder,
      atMs: this.#core.clock.nowMs(),
    });
  }

  #admitEntry(node: NodeId, object: JsonObject): void {
    // What was said in a space stays, beyond its time to live.
    const message = this.#parts.presence.envelopes.open(object, true);
    if (message.ok)
      this.add(message.value, this.holders(message.value.envelope.space as SpaceId).includes(node));
    else this.#core.countIgnored('space', message.refusal.code);
  }

  #load(): void {
    const rows = (bucket: string) =>
      this.#core.store
        .scan(bucket, '', '', Number.MAX_SAFE_INTEGER)
        .map((row) => JSON.parse(row.value as string));
    const members = rows(membersBucket) as { record: Verified<Members>; hash: string }[];
    this.#step({
      type: 'loaded',
      members,
      entries: rows(entryBucket) as SpaceEntry[],
      atMs: this.#core.clock.nowMs(),
    });
  }

  localMembers(space: SpaceId): readonly LocalAgent[] {
    return (this.machine.members(space)?.members ?? [])
      .map((member) => this.#parts.presence.local.get(member.agent as Did))
      .filter((agent): agent is LocalAgent => agent !== undefined);
  }
}

/** The nodes that hold a space, as long as its member record and the registry are those that said so. */
interface Holders {
  readonly record: Members;
  readonly registryVersion: number;
  readonly nodes: readonly NodeId[];
}

const nobody: readonly NodeId[] = [];
/**
 * Holders compared with at once, others each time: what one of them lacks or has, all know after a few rounds.
 * Judgement: in a round, somebody who missed a message is found by three others on the average, and asks three.
 */
const fanOut = 3;
/** Parked entries whose envelopes are kept ready. */
const openedMax = 512;
