/**
 * Publishes local agents' envelopes and takes in those of other nodes. All envelopes of one loop turn share a
 * publication: alone at light load, many under pressure.
 */

import type { AttachmentRegistry } from '../../../protocol/attachment/registry.ts';
import type { Did, NodeId } from '../../../protocol/brand.ts';
import { utf8 } from '../../../protocol/bytes.ts';
import { CompactMap } from '../../../protocol/compact-map.ts';
import { additionsFeature, findAddition } from '../../../protocol/delivery/additions.ts';
import type { Refusal } from '../../../protocol/errors.ts';
import type { JsonObject } from '../../../protocol/json.ts';
import { limits } from '../../../protocol/limits.ts';
import type { GossipVerdict } from '../../../protocol/ports.ts';
import type { EnvelopeService, PeerCore, SealedEnvelope } from '../core/index.ts';
import { encodeBatch, type PacketOf } from '../core/index.ts';
import type { AttachmentService } from '../presence/index.ts';

export interface GossipServiceComponents {
  readonly core: PeerCore;
  readonly presence: {
    readonly attachments: Pick<AttachmentService, 'textsOf' | 'admitAll'>;
    readonly envelopes: Pick<EnvelopeService, 'open'>;
    readonly registry: Pick<AttachmentRegistry, 'locate'>;
  };
  readonly listener: {
    /** A verified envelope that was published elsewhere. */
    readonly onEnvelope: (message: SealedEnvelope) => void;
  };
}

export class GossipService {
  readonly #parts: GossipServiceComponents;
  readonly #core: PeerCore;
  readonly #waiting = new CompactMap<string, SealedEnvelope[]>();

  constructor(parts: GossipServiceComponents) {
    this.#parts = parts;
    this.#core = parts.core;
  }

  /** A node of the first release would drop the whole batch, and after four such stop listening to this node. */
  whyTooNew({ envelope }: SealedEnvelope): Refusal | undefined {
    const path = findAddition(envelope);
    if (path === undefined) return undefined;
    const { transport } = this.#core;
    const older = transport
      .peers()
      .find((node) => transport.featuresOf?.(node)?.includes(additionsFeature) === false);
    if (older === undefined) return undefined;
    return {
      code: 'AMP-2306',
      message: `Not sent: the older node ${older} cannot read ${path}.`,
      path: path.slice(envelope.type.length + 1),
    };
  }

  publish(topic: string, message: SealedEnvelope): void {
    const queue = this.#waiting.get(topic);
    if (queue !== undefined) {
      queue.push(message);
      return;
    }
    this.#waiting.set(topic, [message]);
    this.#core.turn.afterCommit(() => this.#flush(topic));
  }

  #flush(topic: string): void {
    const queue = this.#waiting.get(topic) ?? [];
    this.#waiting.delete(topic);
    for (const group of groupBySize(queue)) {
      const authors = new Set(group.map((message) => message.envelope.from as Did));
      this.#core.transport.publish(
        topic,
        encodeBatch(
          this.#core.self,
          group.map((message) => message.text),
          this.#parts.presence.attachments.textsOf(authors),
        ),
      );
    }
  }

  /**
   * A batch holds only its own node's agents' envelopes, so one provably bad envelope condemns the batch;
   * anything that depends on what this node happens to know is only ignored.
   */
  admitBatch(origin: NodeId, batch: PacketOf<'batch'>): GossipVerdict {
    if (batch.node !== origin) return 'reject';
    if (!this.#parts.presence.attachments.admitAll(batch.attachments)) return 'reject';
    const opened: SealedEnvelope[] = [];
    for (const object of batch.envelopes) {
      const message = this.#parts.presence.envelopes.open(object as JsonObject);
      if (!message.ok) {
        this.#core.countIgnored('gossip', message.refusal.code);
        return provable.has(message.refusal.code) ? 'reject' : 'ignore';
      }
      if (!this.#isFrom(origin, message.value)) return 'ignore';
      opened.push(message.value);
    }
    for (const message of opened) this.#parts.listener.onEnvelope(message);
    return 'accept';
  }

  #isFrom(origin: NodeId, message: SealedEnvelope): boolean {
    return this.#parts.presence.registry.locate(message.envelope.from as Did)?.node === origin;
  }
}

/** Refusals that the bytes alone justify. */
const provable = new Set([
  'AMP-1001',
  'AMP-1002',
  'AMP-1003',
  'AMP-1004',
  'AMP-1005',
  'AMP-1008',
  'AMP-1101',
]);

/** Room that attachments and the frame around the envelopes take in a batch, for each author. */
const authorBytes = 700;

function groupBySize(messages: readonly SealedEnvelope[]): readonly (readonly SealedEnvelope[])[] {
  const groups: SealedEnvelope[][] = [[]];
  let bytes = 0;
  for (const message of messages) {
    const size = utf8(message.text).length + authorBytes;
    const isFull = bytes + size > limits.batchBytesMax || groups.at(-1)!.length >= limits.batchEnvelopesMax;
    if (isFull && groups.at(-1)!.length > 0) {
      groups.push([]);
      bytes = 0;
    }
    groups.at(-1)!.push(message);
    bytes += size;
  }
  return groups;
}
