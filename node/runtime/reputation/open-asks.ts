/**
 * Tracks in-flight public job requests seen by this node, so that an identical request can join one instead of starting
 * another. A request ends with its `cancel` message or its TTL. The state is not persisted.
 */

import { toHex } from '../../../protocol/bytes.ts';
import { evictOldest } from '../../../protocol/collections/bounded.ts';
import { CompactMap } from '../../../protocol/collections/compact-map.ts';
import { askBytes, isMergeable } from '../../../protocol/job/equal-ask.ts';
import type { Envelope } from '../../../protocol/messages.ts';
import { readBaseCommit } from '../../../protocol/own-marks.ts';
import type { Keys } from '../../../protocol/ports.ts';

export interface OpenAsk {
  readonly id: string;
  readonly from: string;
  /** Integer Unix ms. */
  readonly at: number;
  /** When the requester stops waiting, in integer Unix ms. */
  readonly endsAt: number;
}

/** Maximum number of tracked requests. The oldest is evicted, which only prevents joining it. A heuristic value. */
const asksMax = 4_096;

/** Caches each envelope's request key, so that simulated peers in one process hash it only once. */
const keyOfAsk = new WeakMap<object, string>();

export class OpenAsks {
  readonly #keys: Pick<Keys, 'hash'>;
  readonly #asks = new CompactMap<string, OpenAsk & { readonly key: string }>();

  constructor(keys: Pick<Keys, 'hash'>) {
    this.#keys = keys;
  }

  /** Observes a mesh-wide message, which may start or cancel a request. */
  see(envelope: Envelope, nowMs: number): void {
    if (envelope.type === 'cancel' && this.#asks.get(envelope.task)?.from === envelope.from) {
      this.#asks.delete(envelope.task);
    }
    if (!isMergeable(envelope) || this.#asks.has(envelope.id)) return;
    const { id, from, at, ttlMs, query, attachments, context } = envelope;
    const key =
      keyOfAsk.get(envelope) ??
      toHex(
        this.#keys.hash(
          askBytes({ query, files: attachments, context, baseCommit: readBaseCommit(envelope) }),
        ),
      );
    keyOfAsk.set(envelope, key);
    this.#asks.set(id, { id, from, at, endsAt: Math.min(at, nowMs) + ttlMs, key });
    evictOldest(this.#asks, asksMax);
  }

  /** Lists the running requests with this key (SHA-256 in hex), earliest first. The order is the same on every node. */
  list(key: string, nowMs: number): readonly OpenAsk[] {
    for (const [id, ask] of this.#asks) if (ask.endsAt <= nowMs) this.#asks.delete(id);
    return [...this.#asks.values()]
      .filter((ask) => ask.key === key)
      .sort((a, b) => a.at - b.at || (a.id < b.id ? -1 : 1))
      .map(({ key: _key, ...ask }) => ask);
  }
}
