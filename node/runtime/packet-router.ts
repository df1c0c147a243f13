/** Decodes each packet from another node and dispatches it to the service that handles it. */

import type { Did, NodeId } from '../../protocol/brand.ts';
import type { JsonObject } from '../../protocol/json.ts';
import type { GossipVerdict } from '../../protocol/ports.ts';
import { isKeeperPacket } from '../../protocol/raft/index.ts';
import { receiptsSignature } from '../../protocol/records.ts';
import { checkSignature } from '../../protocol/signing/signing.ts';
import { cutText } from '../../protocol/text/cut-text.ts';
import type { Packet, PacketOf, PeerCore, SealedEnvelope } from './core/index.ts';
import { isCallPacket, judgeBundle } from './core/index.ts';
import type { Modules } from './modules.ts';
import { type MachineName, ruleOfPacket, ServerBoundary } from './servers/index.ts';
import { isAheadOfMembers, mayHandOver } from './spaces/index.ts';

export class PacketRouter {
  readonly #modules: Modules;
  readonly #core: PeerCore;
  readonly #boundary: ServerBoundary;

  constructor(modules: Modules) {
    this.#modules = modules;
    this.#core = modules.core;
    this.#boundary = new ServerBoundary(modules);
    this.#core.transport.guard = this.#boundary;
  }

  /** Handles a packet that another node sent directly to this one. */
  receive(from: NodeId, bytes: Uint8Array): void {
    if (isCallPacket(bytes)) return this.#modules.messaging.calls.fromNode(from, bytes);
    if (isKeeperPacket(bytes)) return this.#routeToKeepers(from, bytes);
    const read = this.#core.decoding.readPacket(bytes);
    if (!read.ok) return this.#core.countIgnored('packet', read.refusal.code);
    const packet = this.#boundary.screen(from, read.value);
    if (packet === undefined) return this.#core.countIgnored('packet', 'serve-only');
    if (this.#cannotStore(packet)) return;
    switch (packet.packet) {
      case 'mail':
        return this.#routeMail(from, packet);
      case 'receipts':
        if (
          packet.record.node !== from ||
          !checkSignature(this.#core.keys, receiptsSignature(packet.record))
        ) {
          return this.#core.countIgnored('packet', 'bad-receipts');
        }
        return this.#modules.delivery.mail.applyReceipts(from, packet.record);
      case 'attachments':
        if (!this.#modules.presence.attachments.admitAll(packet.attachments)) {
          this.#core.countIgnored('packet', 'bad-attachment');
        }
        return this.#modules.presence.attachments.sync?.answered(from, packet.attachments.length);
      case 'space':
        return this.#modules.spaces.service.onPacket(from, packet);
      case 'machine':
        return this.#routeToMachine(from, packet.machine, packet.body as JsonObject, bytes.length);
      case 'batch':
        return this.#modules.delivery.gossip.admitDirect(from, packet);
      case 'bundle':
        return this.#core.countIgnored('packet', `${packet.packet}-sent-directly`);
    }
  }

  /** On a full disk, work is dropped without a receipt, as if this node were offline. Its sender tries again. */
  #cannotStore(packet: Packet): boolean {
    if (!this.#core.store.isFull || packet.packet === 'bundle' || ruleOfPacket(packet) === 'directory') {
      return false;
    }
    this.#core.countIgnored('packet', 'disk-full');
    return true;
  }

  #routeToKeepers(from: NodeId, bytes: Uint8Array): void {
    if (this.#core.store.isFull) return this.#core.countIgnored('packet', 'disk-full');
    if (this.#boundary.mayReplicate(from, this.#core.self, bytes)) {
      this.#modules.keeping.onPacket(from, bytes);
    } else {
      this.#core.countIgnored('packet', 'serve-only');
    }
  }

  #routeToMachine(from: NodeId, machine: string, body: JsonObject, byteCount: number): void {
    switch (machine as MachineName) {
      case 'tokens':
        return this.#modules.tokens.onPacket(from, body);
      case 'moderation':
        return this.#modules.spaces.service.onModeration(from, body);
      case 'memory':
        if (this.#modules.memory.environments.onPacket(from, body)) return;
        return this.#modules.memory.service.onPacket(from, body);
      case 'index':
        return this.#modules.capabilities.onPacket(from, body, byteCount);
      case 'evidence':
        return this.#modules.experience.admitEvidence(from, body);
      case 'dead-letters':
        return this.#modules.delivery.deadLetters.onPacket(from, body);
      case 'batch-taken':
        return this.#modules.delivery.gossip.direct.onConfirmed(from, String(body.id));
      case 'handover':
        return this.#modules.spaces.handover.onPacket(from, body);
      case 'attachments':
        return this.#modules.presence.attachments.sync?.onPacket(from, body);
      case 'names':
        return this.#modules.presence.names.admitReply(from, body);
      case 'beacon':
        return void this.#modules.capabilities.admitBeacon(body);
      case 'roster':
        return this.#modules.roster.onPacket(from, body);
      case 'probe':
        return this.#modules.capabilities.onProbe(from, body);
      case 'consensus':
        return this.#modules.deciding.consensus.onPacket(from, body);
      case 'decision':
        return this.#modules.deciding.decisions.onPacket(from, body);
      default:
        return this.#core.countIgnored('packet', 'unknown-machine');
    }
  }

  #routeMail(from: NodeId, packet: PacketOf<'mail'>): void {
    if (!this.#modules.presence.attachments.admitAll(packet.attachments)) {
      return this.#core.countIgnored('packet', 'bad-attachment');
    }
    for (const item of packet.items) {
      const message = this.#modules.presence.envelopes.open(item.envelope as JsonObject);
      if (!message.ok) this.#core.countIgnored('mail', message.refusal.code);
      else this.#admitMessage(from, message.value, item.to as Did[]);
    }
  }

  #admitMessage(from: NodeId, message: SealedEnvelope, receivers: readonly Did[]): void {
    const { failedMessages } = this.#core;
    if (!failedMessages.has(message.envelope)) {
      return failedMessages.guard(message.envelope, () => this.#routeMessage(from, message, receivers));
    }

    this.#core.countIgnored('mail', 'AMP-1306');
    this.#modules.delivery.mail.reportFailed(message, receivers, from);
  }

  #routeMessage(from: NodeId, message: SealedEnvelope, receivers: readonly Did[]): void {
    const { envelope, text } = message;
    // A message for voters that are not known yet gets no receipt, so its sender sends it again.
    const senderNowMs = this.#core.clock.nowMs() + this.#core.clocks.aheadMsOf(from);
    if (isAheadOfMembers(this.#modules.spaces.service.machine, envelope, senderNowMs)) {
      return this.#core.countIgnored('mail', 'voters-not-known-yet');
    }

    for (const receiver of receivers) {
      // If the receiver has moved, tell the sender its new node. Messages for unknown agents are not stored.
      if (this.#modules.presence.local.get(receiver) === undefined) {
        this.#core.countIgnored('mail', 'not-here');
        this.#modules.presence.attachments.lookup?.redirect(from, receiver);
        continue;
      }
      if (!mayHandOver(this.#modules.spaces.service.machine, envelope, receiver)) {
        this.#core.countIgnored('mail', 'kept-from-space');
        continue;
      }
      const verdict = this.#core.replay.add(`${envelope.from} ${envelope.id} ${receiver}`, text, envelope.at);
      if (verdict === 'conflict' || verdict === 'too-old') {
        this.#core.countIgnored('mail', verdict);
        if (verdict === 'conflict') this.#noteConflict(message);
        continue;
      }
      this.#modules.messaging.agents.beforeDelivery(message, receiver);
      this.#modules.delivery.mail.arrive(message, [receiver], from, { isKnown: verdict === 'duplicate' });
    }
    if (envelope.space !== undefined && typeof envelope.to !== 'string') {
      this.#modules.spaces.service.add(message);
    }
  }

  #noteConflict({ envelope: { id, from }, text }: SealedEnvelope): void {
    this.#core.note({ kind: 'conflicting-duplicate', id, from, text: cutText(text, 2_000) });
  }

  /** Handles a packet published on a gossipsub topic. The verdict decides whether gossipsub forwards it. */
  judgePublished(origin: NodeId, bytes: Uint8Array): GossipVerdict {
    const packet = this.#core.decoding.readPacket(bytes);
    if (!packet.ok) return 'reject';
    if (this.#boundary.screen(origin, packet.value) === packet.value) {
      return this.#judge(origin, packet.value);
    }

    // Ignore the packet instead of rejecting it. A rejection would penalise an older neighbour, which
    // forwards it unchecked.
    this.#core.countIgnored('packet', 'serve-only');
    return 'ignore';
  }

  #judge(origin: NodeId, packet: Packet): GossipVerdict {
    if (this.#cannotStore(packet)) return 'ignore';
    switch (packet.packet) {
      case 'batch':
        return this.#modules.delivery.gossip.admitBatch(origin, packet);
      case 'attachments':
        return this.#modules.presence.attachments.admitAll(packet.attachments) ? 'accept' : 'reject';
      case 'bundle':
        return judgeBundle(packet.parts.map((part) => this.#judge(origin, part)));
      case 'machine':
        return this.#judgeMachine(origin, packet.machine, packet.body as JsonObject);
      default:
        return 'reject';
    }
  }

  #judgeMachine(origin: NodeId, machine: string, body: JsonObject): GossipVerdict {
    switch (machine as MachineName) {
      case 'outcome':
        return this.#modules.experience.judgeBatch(body);
      case 'roster':
        return this.#modules.roster.judgePublished(body);
      case 'topic-heads':
        return this.#modules.messaging.subscriptions.admitHeads(origin, body);
      case 'names':
        return this.#modules.presence.names.answer(origin, body);
      case 'play':
        return this.#modules.experience.learning.judgePublished(body);
      case 'beacon':
      case 'capability':
        return this.#modules.capabilities.judgePublished(machine, body);
      default:
        if (this.#core.servers.has(origin)) return 'ignore';
        // A newer node sent a packet for a state machine that this release does not have.
        this.#core.countIgnored('packet', 'unknown-machine');
        return 'accept';
    }
  }
}
