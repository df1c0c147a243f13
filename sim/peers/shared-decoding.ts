/**
 * A decoder shared by all simulated peers: each packet is parsed, validated and verified once, then frozen. This
 * affects only speed. With `wire: true` every peer decodes for itself, and the run has the same digest.
 */
import { beaconForm } from '../../discovery/presence.ts';
import { freezeDeep, RecordMemo } from '../../discovery/record-memo.ts';
import type { Packet } from '../../node/runtime/core/index.ts';
import { AttachmentCache, createDecoding, type Decoding } from '../../node/runtime/core/index.ts';
import { BoundedMap } from '../../protocol/collections/bounded.ts';
import type { Checked } from '../../protocol/errors.ts';
import type { JsonObject } from '../../protocol/json.ts';
import type { Envelope } from '../../protocol/messages.ts';
import type { Keys } from '../../protocol/ports.ts';
import type { Attachment } from '../../protocol/records.ts';
import { Recent } from '../shell/row-form.ts';

/** The size of the cache of decoded records, which all peers of a simulation share. */
const recordsMax = 100_000;
/**
 * Beacons reach all receivers quickly and are soon superseded, so few are cached. Caching all of them for 10,000 peers
 * would cost 10 KB per peer.
 */
const beaconsMax = 4_096;

/** Message texts in flight that senders and receivers share. At 10,000 peers, about 800 answer one broadcast. */
const saidMax = 1_024;

/** Size of each of the two generations of the attachment text cache. */
const attachmentsMax = 1_024;

export function createSharedDecoding(): Decoding {
  const plain = createDecoding(new SharedAttachments());
  /** Keyed by the byte array itself, which the network passes to every receiver. */
  const packets = new WeakMap<Uint8Array, Checked<Packet>>();
  const envelopes = new WeakMap<JsonObject, Checked<Envelope>>();
  const texts = new WeakMap<Envelope, string>();
  /** Keyed by the decoder, then by the decoded object. */
  const bodies = new WeakMap<object, WeakMap<JsonObject, Checked<object>>>();
  const said = new Recent(saidMax);
  const internText = (text: string) => said.share(text, (own) => own);
  const records = new SharedMemo({ recordsMax, recordsMaxOf: { [beaconForm.domain]: beaconsMax } });

  function remember<Key extends object, Value extends object>(
    known: WeakMap<Key, Value>,
    key: Key,
    read: (key: Key) => Value,
  ): Value {
    const before = known.get(key);
    if (before !== undefined) return before;
    const value = freezeDeep(read(key));
    known.set(key, value);
    return value;
  }

  return {
    readPacket: (bytes) => remember(packets, bytes, plain.readPacket),
    readEnvelope: (object) => remember(envelopes, object, plain.readEnvelope),
    textOf(envelope: Envelope, keys: Keys) {
      const known = texts.get(envelope);
      if (known !== undefined) return known;
      const made = plain.textOf(envelope, keys);
      if (made === undefined) return undefined;
      const text = internText(made);
      texts.set(envelope, text);
      return text;
    },
    internText,
    isAttachmentSigned: plain.isAttachmentSigned,
    readBody(object, read) {
      let known = bodies.get(read);
      if (known === undefined) {
        known = new WeakMap();
        bodies.set(read, known);
      }
      return remember(known as WeakMap<JsonObject, ReturnType<typeof read>>, object, read);
    },
    records,
    attachments: plain.attachments,
  };
}

/** Shares one serialized text of each attachment among all peers. */
class SharedAttachments extends AttachmentCache {
  /** A cache of two generations. Attachments live as long as their agents, so a plain WeakMap would keep every text. */
  #young = new WeakMap<Attachment, string>();
  #old = new WeakMap<Attachment, string>();
  #youngCount = 0;

  override textOf(attachment: Attachment): string {
    const known = this.#young.get(attachment);
    if (known !== undefined) return known;
    const made = this.#old.get(attachment) ?? super.textOf(attachment);
    if (this.#youngCount === attachmentsMax) {
      this.#old = this.#young;
      this.#young = new WeakMap();
      this.#youngCount = 0;
    }
    this.#young.set(attachment, made);
    this.#youngCount += 1;
    return made;
  }
}

/** Shares one hash and one key string for each record among all peers. */
class SharedMemo extends RecordMemo {
  override sweep(): void {
    // Never evict: peers keep references to the cached values, so eviction would create duplicates.
  }

  readonly #hashes = new BoundedMap<string, string>(recordsMax);
  readonly #keys = new WeakMap<object, string>();

  override keyOf<Body extends object>(body: Body, make: (body: Body) => string): string {
    const known = this.#keys.get(body);
    if (known !== undefined) return known;
    const made = super.keyOf(body, make);
    this.#keys.set(body, made);
    return made;
  }

  override hashText(text: string, hash: Keys['hash']): string {
    const known = this.#hashes.get(text);
    if (known !== undefined) return known;
    const made = super.hashText(text, hash);
    this.#hashes.set(text, made);
    return made;
  }
}
