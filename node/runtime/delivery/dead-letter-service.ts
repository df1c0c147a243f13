/**
 * Forwards dead letters to their sender's new node when the sender has moved. The old node retains each dead letter
 * until the new node confirms that it is stored.
 */
import * as z from 'zod';
import type { Did, MessageId, NodeId } from '../../../protocol/brand.ts';
import { matchReceived } from '../../../protocol/decode.ts';
import type { DeadReason } from '../../../protocol/delivery/types.ts';
import type { JsonObject } from '../../../protocol/json.ts';
import * as f from '../../../protocol/message-fields.ts';
import { type Attachment, attachmentSchema } from '../../../protocol/records.ts';
import type { PeerCore } from '../core/index.ts';
import { encodePacket, expiryOf } from '../core/index.ts';
import type { PresenceModule } from '../presence/index.ts';
import type { DeliveryService } from './delivery-service.ts';

/**
 * Dead letters sent per round. Each letter has its own packet, because it can be as large as any message. A
 * heuristic value.
 */
const messagesAtOnce = 32;
/** Initial retry delay. It doubles up to `capMs` while the new node does not reply. */
const firstMs = 1_000;
const capMs = 60_000;

const bodySchema = z.discriminatedUnion('kind', [
  z.strictObject({
    kind: z.literal('letter'),
    envelope: f.jsonObject,
    receiver: f.did,
    reason: f.line,
    /** The attachment records needed to verify the sender's signature. */
    attachments: z.array(attachmentSchema).max(64),
  }),
  z.strictObject({ kind: z.literal('kept'), id: f.messageId, receiver: f.did, from: f.did }),
]);

export interface DeadLetterServiceComponents {
  readonly core: PeerCore;
  readonly presence: PresenceModule;
}

export class DeadLetterService {
  readonly #parts: DeadLetterServiceComponents;
  readonly #core: PeerCore;
  readonly #delivery: DeliveryService;
  #waitMs = firstMs;

  constructor(parts: DeadLetterServiceComponents, delivery: DeliveryService) {
    this.#parts = parts;
    this.#core = parts.core;
    this.#delivery = delivery;
  }

  /** Forwards the dead letters whose senders are now attached to other nodes. */
  forwardPending(): void {
    this.#waitMs = firstMs;
    this.#sendOn();
  }

  #sendOn(): void {
    const away = this.#delivery.machine
      .deadLetters()
      .filter(({ mail }) => this.#nodeOf(mail.from) !== undefined);
    if (away.length === 0) return;
    for (const { mail, reason } of away.slice(0, messagesAtOnce)) {
      const attachments = this.#parts.presence.attachments
        .textsOf([mail.from])
        .map((text) => JSON.parse(text) as Attachment);
      const envelope = JSON.parse(mail.text) as Record<string, unknown>;
      this.#send(this.#nodeOf(mail.from)!, {
        kind: 'letter',
        envelope,
        receiver: mail.receiver,
        reason,
        attachments,
      });
    }
    const dueAtMs = this.#core.clock.nowMs() + this.#waitMs;
    this.#waitMs = Math.min(capMs, 2 * this.#waitMs);
    this.#core.timers.apply('dead-letters', { type: 'set-timer', timer: 'send-on', dueAtMs }, () =>
      this.#sendOn(),
    );
  }

  /** Returns the agent's current node, or `undefined` if it is local or unknown. */
  #nodeOf(agent: Did): NodeId | undefined {
    const node = this.#parts.presence.registry.locate(agent)?.node as NodeId | undefined;
    return this.#parts.presence.local.get(agent) === undefined && node !== this.#core.self ? node : undefined;
  }

  #send(node: NodeId, body: z.infer<typeof bodySchema>): void {
    const packet = encodePacket({ packet: 'machine', machine: 'dead-letters', body });
    this.#core.turn.afterCommit(() => this.#core.transport.send(node, packet));
  }

  #storeMessage(from: NodeId, message: Extract<z.infer<typeof bodySchema>, { kind: 'letter' }>): void {
    if (!this.#parts.presence.attachments.admitAll(message.attachments)) {
      return this.#core.countIgnored('dead-letters', 'bad-attachment');
    }
    const opened = this.#parts.presence.envelopes.open(message.envelope as JsonObject, true);
    if (!opened.ok) return this.#core.countIgnored('dead-letters', opened.refusal.code);
    const { envelope, text } = opened.value;
    const sender = envelope.from as Did;
    if (this.#parts.presence.local.get(sender) === undefined) {
      return this.#core.countIgnored('dead-letters', 'not-here');
    }
    const atMs = this.#core.clock.nowMs();
    const receiver = message.receiver as Did;
    const id = envelope.id as MessageId;
    const isKnown = this.#delivery.machine
      .deadLetters()
      .some(({ mail }) => mail.id === id && mail.receiver === receiver);
    if (!isKnown) {
      const mail = { id, from: sender, receiver, text, expiresAt: expiryOf(envelope, atMs) };
      this.#delivery.step({ type: 'undeliverable', mail, reason: message.reason as DeadReason, atMs });
    }
    this.#send(from, { kind: 'kept', id, receiver, from: sender });
  }

  onPacket(from: NodeId, body: JsonObject): void {
    const read = matchReceived(bodySchema, body);
    if (!read.ok) return this.#core.countIgnored('dead-letters', read.refusal.code);
    if (read.value.kind === 'letter') return this.#storeMessage(from, read.value);
    const { id, receiver, from: sender } = read.value;
    // Only the sender's current node may take over its dead letters.
    if (this.#nodeOf(sender as Did) !== from) return this.#core.countIgnored('dead-letters', 'not-its-node');
    const what = { id: id as MessageId, receiver: receiver as Did };
    this.#delivery.step({ type: 'handed-over', ...what, atMs: this.#core.clock.nowMs() });
  }
}
