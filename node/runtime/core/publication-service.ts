/**
 * Combines all packets for one topic in one event-loop turn into a single gossipsub publication. Gossip delivers
 * several copies of every publication to each node regardless of its size, so the attachment record, capabilities and
 * heartbeat of a joining agent should cross the mesh once instead of three times.
 */
import { utf8 } from '../../../protocol/bytes.ts';
import { CompactMap } from '../../../protocol/collections/compact-map.ts';
import { limits } from '../../../protocol/limits.ts';
import type { GossipVerdict, Transport } from '../../../protocol/ports.ts';
import { encodeBundle, type PacketOf } from './packets.ts';
import type { Turn } from './turn.ts';

export type BundlePart = PacketOf<'attachments'> | PacketOf<'machine'>;

export interface PublicationServiceComponents {
  readonly turn: Pick<Turn, 'afterCommit'>;
  readonly transport: Pick<Transport, 'publish'>;
}

export class PublicationService {
  readonly #parts: PublicationServiceComponents;
  readonly #waiting = new CompactMap<string, string[]>();

  constructor(parts: PublicationServiceComponents) {
    this.#parts = parts;
  }

  /** Queues the packet. It is published after the current turn commits. */
  publish(topic: string, packet: BundlePart): void {
    const text = JSON.stringify(packet);
    const queue = this.#waiting.get(topic);
    if (queue !== undefined) return void queue.push(text);
    this.#waiting.set(topic, [text]);
    this.#parts.turn.afterCommit(() => this.#flush(topic));
  }

  #flush(topic: string): void {
    const texts = this.#waiting.get(topic) ?? [];
    this.#waiting.delete(topic);
    for (const group of groupBySize(texts)) this.#parts.transport.publish(topic, encodeBundle(group));
  }
}

/**
 * Rejects a bundle if any part is invalid, since one node published all parts. Otherwise accepts it if any part is new.
 */
export function judgeBundle(verdicts: readonly GossipVerdict[]): GossipVerdict {
  if (verdicts.includes('reject')) return 'reject';
  return verdicts.includes('accept') ? 'accept' : 'ignore';
}

function groupBySize(texts: readonly string[]): readonly (readonly string[])[] {
  const groups: string[][] = [[]];
  let size = 0;
  for (const text of texts) {
    const { length } = utf8(text);
    const isFull = size + length > limits.batchBytesMax || groups.at(-1)!.length >= limits.batchEnvelopesMax;
    if (isFull && groups.at(-1)!.length > 0) {
      groups.push([]);
      size = 0;
    }
    groups.at(-1)!.push(text);
    size += length;
  }
  return groups;
}
