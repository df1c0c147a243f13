/**
 * Tracks which node each agent is attached to: announces local agents, accepts remote records and looks up unknown
 * agents.
 */
import type { RegistryEffect } from '../../../protocol/attachment/registry.ts';
import type { Did, NodeId } from '../../../protocol/brand.ts';
import type { Directory, DirectoryEvent } from '../../../protocol/ports.ts';
import { type Attachment, checkAttachment } from '../../../protocol/records.ts';
import type { Verified } from '../../../protocol/signing/signing.ts';
import type { PeerCore } from '../core/index.ts';
import { decodeAttachmentBytes, encodeAttachmentBytes, keyOfAgent } from './attachment-bytes.ts';
import {
  AttachmentLookup,
  type AttachmentLookupComponents,
  type RosterLocations,
} from './attachment-lookup.ts';
import { type AttachmentSync, createAttachmentSync } from './attachment-sync.ts';

export interface AttachmentServiceComponents extends AttachmentLookupComponents {
  readonly directory: Directory | undefined;
  readonly listener: RosterLocations & { readonly onLocated: (agent: Did, node: NodeId) => void };
}

/** Maximum number of attachment records in one packet. Receivers learn the rest from the agents' own announcements. */
const perPacket = 64;
/** Once the agents of other nodes fill this share of the registry, this node keeps only a tenth of its absent agents in it. */
const crowdedFrom = 0.7;
const crowdedShare = 0.1;

export class AttachmentService {
  readonly #parts: AttachmentServiceComponents;
  readonly #core: PeerCore;
  /** DHT lookup of agent locations. Used when locations are not gossiped. */
  lookup: AttachmentLookup | undefined;
  /** Anti-entropy of agent locations with neighbours. Used when locations are gossiped. */
  sync: AttachmentSync | undefined;

  constructor(parts: AttachmentServiceComponents, { isLookedUp }: { readonly isLookedUp: boolean }) {
    this.#parts = parts;
    this.#core = parts.core;
    this.lookup =
      !isLookedUp || parts.directory === undefined ? undefined : new AttachmentLookup(parts, parts.directory);
    this.sync = this.lookup === undefined ? createAttachmentSync(parts.core, parts.registry) : undefined;
  }

  /** Changes how locations spread while the node runs. A node between both kinds of neighbours uses both ways. */
  setMode({ isGossiped, isLookedUp }: { readonly isGossiped: boolean; readonly isLookedUp: boolean }): void {
    const { core, registry, directory, local } = this.#parts;
    if (!isLookedUp) this.lookup = undefined;
    else if (this.lookup === undefined && directory !== undefined) {
      this.lookup = new AttachmentLookup(this.#parts, directory);
      for (const { attachment } of local.list()) this.lookup.announce(attachment);
    }
    const wasGossiped = this.sync !== undefined;
    if (isGossiped === wasGossiped) return;
    for (const node of core.transport.peers()) this.sync?.forget(node);
    this.sync = isGossiped ? createAttachmentSync(core, registry) : undefined;
    for (const node of core.transport.peers()) this.sync?.greet(node);
  }

  /** Returns the serialized attachment records needed to verify these agents' signatures, up to one packet's worth. */
  textsOf(agents: Iterable<Did>): readonly string[] {
    const texts: string[] = [];
    for (const agent of agents) {
      for (const [at, attachment] of this.#parts.registry.history(agent).entries()) {
        // Older records are needed only to verify messages that a previous node signed with a session key.
        if (at === 0 || attachment.sessionKey !== agent) {
          texts.push(this.#core.decoding.attachments.textOf(attachment));
        }
      }
    }
    return texts.slice(0, perPacket);
  }

  /** Verifies and stores attachment records. Returns false if one has an invalid signature. */
  admitAll(attachments: readonly Attachment[]): boolean {
    for (const attachment of attachments) {
      if (!this.#core.decoding.isAttachmentSigned(attachment, this.#core.keys)) return false;
      if (!checkAttachment(attachment, this.#core.mesh, this.#core.clock.nowMs()).ok) continue;
      this.see(attachment as Verified<Attachment>);
    }
    return true;
  }

  /** Stores an attachment record that has already been verified. */
  see(attachment: Verified<Attachment>): void {
    for (const effect of this.#parts.registry.step({
      type: 'attachment-seen',
      attachment,
      atMs: this.#core.clock.nowMs(),
    })) {
      this.#perform(effect);
    }
  }

  #perform(effect: RegistryEffect): void {
    this.sync?.noted(effect);
    if (effect.type !== 'agent-located') return;
    this.#parts.listener.onLocated(effect.agent, effect.node);
  }

  /** Announces a local agent's location to the mesh. */
  announce(attachment: Verified<Attachment>): void {
    this.see(attachment);
    this.lookup?.announce(attachment);
    if (this.sync === undefined) return;
    this.#core.publications.publish(this.#core.topics.presence, {
      packet: 'attachments',
      attachments: [attachment],
    });
    if (this.lookup !== undefined) return;
    this.#parts.directory?.putRecord(
      `attachment ${attachment.agent}`,
      keyOfAgent(this.#core.keys, this.#core.mesh, attachment.agent),
      encodeAttachmentBytes(attachment),
    );
  }

  /** Makes the agents that left first dormant if too many are absent, and lets other nodes forget the hosted ones. */
  limitAbsent(share?: number): void {
    const attachments = this.#parts.local.makeDormant(share);
    for (const attachment of attachments) this.see(attachment);
    // Where locations are looked up, a record that is no longer repeated expires by itself.
    for (let at = 0; this.sync !== undefined && at < attachments.length; at += perPacket) {
      this.#core.publications.publish(this.#core.topics.presence, {
        packet: 'attachments',
        attachments: attachments.slice(at, at + perPacket),
      });
    }
  }

  /** Looks up an agent in the DHT, unless locations are gossiped and this one is already known. */
  lookUp(agent: Did): void {
    if (this.lookup !== undefined) return this.lookup.find(agent);
    if (this.#parts.registry.locate(agent) === undefined) {
      this.#parts.directory?.getRecords(
        `locate ${agent}`,
        keyOfAgent(this.#core.keys, this.#core.mesh, agent),
      );
    }
  }

  /** Handles the DHT's response to a request from this service. */
  applyDirectoryEvent(event: DirectoryEvent): void {
    const records = event.type === 'records-found' ? event.records : [];
    const found = records.map(decodeAttachmentBytes).filter((attachment) => attachment !== undefined);
    if (!this.admitAll(found)) this.#core.countIgnored('directory', 'bad-attachment');
    this.lookup?.answered(event.request, found);
  }

  /** Drops expired records, renews local ones that expire soon, and refreshes the locations of remote space members. */
  sweep(companions: () => readonly Did[]): void {
    for (const effect of this.#parts.registry.step({ type: 'swept', atMs: this.#core.clock.nowMs() })) {
      this.#perform(effect);
    }
    this.limitAbsent(this.#isCrowded() ? crowdedShare : 1);
    for (const agent of this.#parts.local.renew()) this.announce(agent.attachment);
    this.lookup?.sweep(companions);
  }

  #isCrowded(): boolean {
    const { registry } = this.#parts;
    if (registry.share < crowdedFrom) return false;
    const others = [...registry.agents()].filter((agent) => registry.locate(agent)?.node !== this.#core.self);
    return others.length / registry.size >= crowdedFrom / registry.share;
  }
}
