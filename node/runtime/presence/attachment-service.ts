/** Where agents are attached: what this node tells of its own, takes in of others, and looks up when it does not know. */
import type { RegistryEffect } from '../../../protocol/attachment/registry.ts';
import type { Did, NodeId } from '../../../protocol/brand.ts';
import type { Directory, DirectoryEvent } from '../../../protocol/ports.ts';
import { type Attachment, checkAttachment } from '../../../protocol/records.ts';
import type { Verified } from '../../../protocol/signing.ts';
import type { PeerCore } from '../core/index.ts';
import { decodeAttachmentBytes, encodeAttachmentBytes, keyOfAgent } from './attachment-bytes.ts';
import { AttachmentLookup, type AttachmentLookupComponents } from './attachment-lookup.ts';
import { type AttachmentSync, createAttachmentSync } from './attachment-sync.ts';

export interface AttachmentServiceComponents extends AttachmentLookupComponents {
  readonly directory: Directory | undefined;
  readonly listener: { readonly onLocated: (agent: Did, node: NodeId) => void };
}

/** Attachments in one packet; what is beyond is learned from the agents' own announcements. */
const perPacket = 64;

export class AttachmentService {
  readonly #parts: AttachmentServiceComponents;
  readonly #core: PeerCore;
  /** Finds agents, where nobody but neighbours is told of them. */
  readonly lookup: AttachmentLookup | undefined;
  /** Compares what neighbours know, where everybody is told of agents. */
  readonly sync: AttachmentSync | undefined;

  constructor(parts: AttachmentServiceComponents, { isLookedUp }: { readonly isLookedUp: boolean }) {
    this.#parts = parts;
    this.#core = parts.core;
    this.lookup =
      !isLookedUp || parts.directory === undefined ? undefined : new AttachmentLookup(parts, parts.directory);
    this.sync = this.lookup === undefined ? createAttachmentSync(parts.core, parts.registry) : undefined;
  }

  /** What others need to check these agents' signatures, each as JSON; at most a packet of it. */
  textsOf(agents: Iterable<Did>): readonly string[] {
    const texts: string[] = [];
    for (const agent of agents) {
      for (const [at, attachment] of this.#parts.registry.history(agent).entries()) {
        // What an agent signed itself needs no earlier attachment; what an earlier node signed for it does.
        if (at === 0 || attachment.sessionKey !== agent)
          texts.push(this.#core.decoding.attachments.textOf(attachment));
      }
    }
    return texts.slice(0, perPacket);
  }

  /** False when one of them is provably bad. */
  admitAll(attachments: readonly Attachment[]): boolean {
    for (const attachment of attachments) {
      if (!this.#core.decoding.isAttachmentSigned(attachment, this.#core.keys)) return false;
      if (!checkAttachment(attachment, this.#core.mesh, this.#core.clock.nowMs()).ok) continue;
      this.see(attachment as Verified<Attachment>);
    }
    return true;
  }

  /** The attachment is known to be good. */
  see(attachment: Verified<Attachment>): void {
    for (const effect of this.#parts.registry.step({
      type: 'attachment-seen',
      attachment,
      atMs: this.#core.clock.nowMs(),
    }))
      this.#perform(effect);
  }

  #perform(effect: RegistryEffect): void {
    this.sync?.noted(effect);
    if (effect.type !== 'agent-located') return;
    this.#parts.listener.onLocated(effect.agent, effect.node);
  }

  /** Tell the mesh where an agent of this node is. */
  announce(attachment: Verified<Attachment>): void {
    this.see(attachment);
    if (this.lookup !== undefined) return this.lookup.announce(attachment);
    this.#core.publications.publish(this.#core.topics.presence, {
      packet: 'attachments',
      attachments: [attachment],
    });
    this.#parts.directory?.putRecord(
      `attachment ${attachment.agent}`,
      keyOfAgent(this.#core.keys, this.#core.mesh, attachment.agent),
      encodeAttachmentBytes(attachment),
    );
  }

  /** Ask the directory where an agent is, unless everybody is told anyway and it is known. */
  lookUp(agent: Did): void {
    if (this.lookup !== undefined) return this.lookup.find(agent);
    if (this.#parts.registry.locate(agent) === undefined)
      this.#parts.directory?.getRecords(
        `locate ${agent}`,
        keyOfAgent(this.#core.keys, this.#core.mesh, agent),
      );
  }

  /** The directory's answer to a request of this desk. */
  applyDirectoryEvent(event: DirectoryEvent): void {
    const records = event.type === 'records-found' ? event.records : [];
    const found = records.map(decodeAttachmentBytes).filter((one) => one !== undefined);
    if (!this.admitAll(found)) this.#core.countIgnored('directory', 'bad-attachment');
    this.lookup?.answered(event.request, found);
  }

  /** Forget what has expired, renew what would, and look up the companions of this node's agents again. */
  sweep(companions: () => readonly Did[]): void {
    for (const effect of this.#parts.registry.step({ type: 'swept', atMs: this.#core.clock.nowMs() }))
      this.#perform(effect);
    for (const agent of this.#parts.local.renew()) this.announce(agent.attachment);
    this.lookup?.sweep(companions);
  }
}
