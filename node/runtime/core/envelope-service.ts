/** Turns drafts into signed envelopes, and validates envelopes from other nodes. */

import type { AttachmentRegistry } from '../../../protocol/attachment/registry.ts';
import type { Did } from '../../../protocol/brand.ts';
import { pooledUtf8, toBase64Url } from '../../../protocol/bytes.ts';
import { envelopeDomain, protocolVersion } from '../../../protocol/decode.ts';
import type { TopicPosition } from '../../../protocol/delivery/topic-position.ts';
import { AmpError, accept, type Checked, refuse } from '../../../protocol/errors.ts';
import type { JsonObject } from '../../../protocol/json.ts';
import { limits } from '../../../protocol/limits.ts';
import { createMessageId } from '../../../protocol/message-id.ts';
import type { Draft, Envelope } from '../../../protocol/messages.ts';
import type { Clock, Keys, Rng } from '../../../protocol/ports.ts';
import { toCanonicalJson } from '../../../protocol/signing/canonical.ts';
import type { Verified } from '../../../protocol/signing/signing.ts';
import { cutText } from '../../../protocol/text/cut-text.ts';
import { createDecoding, type Decoding, withSignature } from './decoding.ts';

/** A signed message together with its wire JSON, which is serialized only once. */
export interface SealedEnvelope {
  readonly envelope: Verified<Envelope>;
  readonly text: string;
  /** Of a message on a topic. */
  readonly position?: TopicPosition;
}

export interface EnvelopeServiceComponents {
  readonly mesh: string;
  readonly clock: Pick<Clock, 'nowMs'>;
  /** How far the clock of an agent's machine is ahead of this node's. @default 0 */
  readonly clockAheadMsOf?: (agent: Did) => number;
  readonly rng: Rng;
  readonly keys: Keys;
  /** Defaults to a new, unshared decoder. */
  readonly decoding?: Decoding | undefined;
}

export interface Signer {
  readonly agent: Did;
  readonly name: string | undefined;
  /** The signing key on this node: the agent's own key, or the session key from its attachment record. */
  readonly key: Did;
}

/** Checks whether a key may sign for an agent. */
export type Authorities = Pick<AttachmentRegistry, 'authorize'>;

export class EnvelopeService {
  readonly #parts: EnvelopeServiceComponents;
  readonly #authorities: Authorities;
  readonly #decoding: Decoding;
  /** The latest timestamp sent or received. New messages are never dated before it, which preserves causal order. */
  #latestAt = 0;

  constructor(parts: EnvelopeServiceComponents, authorities: Authorities) {
    this.#parts = parts;
    this.#authorities = authorities;
    this.#decoding = parts.decoding ?? createDecoding();
  }

  #stamp(given: number | undefined): number {
    const nowMs = this.#parts.clock.nowMs();
    // Use the local time, but never a time before a message that the sender could already have read.
    this.#latestAt = Math.max(nowMs, Math.min(this.#latestAt, nowMs + limits.clockSkewMs / 2));
    return given ?? this.#latestAt;
  }

  /**
   * Fills in the fields that the node supplies (id, sender, time, TTL) and signs the message.
   * @throws AmpError AMP-1011 or AMP-1012 if the draft's own timestamp is expired or in the future.
   */
  seal(draft: Draft, signer: Signer): SealedEnvelope {
    return this.beginSeal(draft, signer, false)();
  }

  /** {@link seal} in two steps; only the first can throw. With `isAhead`, a worker thread may sign in between. */
  beginSeal(draft: Draft, signer: Signer, isAhead: boolean): () => SealedEnvelope {
    const at = this.#stamp(draft.at);
    if (draft.at !== undefined) this.#checkGivenTime(draft.at, draft.ttlMs ?? limits.ttlDefaultMs);
    const name =
      signer.name ??
      (draft.from !== undefined && draft.from !== signer.agent
        ? cutText(draft.from, limits.nameLengthMax)
        : undefined);
    const unsigned = {
      ...draft,
      amp: protocolVersion,
      id: draft.id ?? createMessageId(at, this.#parts.rng),
      mesh: this.#parts.mesh,
      from: signer.agent,
      ...(name === undefined ? {} : { name }),
      ...(signer.key === signer.agent ? {} : { key: signer.key }),
      at,
      ttlMs: draft.ttlMs ?? limits.ttlDefaultMs,
    };
    delete unsigned.sig;
    const canonical = toCanonicalJson(unsigned);
    const { keys } = this.#parts;
    const bytes = pooledUtf8(`${envelopeDomain}\n${canonical}`);
    const signed = (isAhead && keys.signAhead?.(signer.key, bytes)) || keys.sign(signer.key, bytes);
    return () => {
      unsigned.sig = toBase64Url(typeof signed === 'function' ? signed() : signed);
      return {
        envelope: unsigned as Envelope as Verified<Envelope>,
        text: this.#decoding.internText(withSignature(canonical, unsigned.sig)),
      };
    };
  }

  /** Rejects timestamps that every other node would reject, before signing. */
  #checkGivenTime(at: number, ttlMs: number): void {
    const nowMs = this.#parts.clock.nowMs();
    if (at > nowMs + limits.clockSkewMs) {
      throw new AmpError('AMP-1012', 'The message is dated in the future.');
    }
    if (expiryOf({ at, ttlMs }, nowMs) <= nowMs) throw new AmpError('AMP-1011', 'The message has expired.');
  }

  /** Validates a remote envelope's schema, mesh id, time and signatures. An archived envelope may be expired. */
  open(object: JsonObject, isArchived = false): Checked<SealedEnvelope> {
    const read = this.#decoding.readEnvelope(object);
    if (!read.ok) return read;
    const envelope = read.value;
    const inTime = this.#checkTime(envelope, isArchived);
    if (!inTime.ok) return inTime;
    if (envelope.key !== undefined && envelope.key !== envelope.from) {
      const attachment = this.#authorities.authorize(envelope.from as Did, envelope.key as Did, 'envelopes');
      if (attachment === undefined) {
        return refuse('AMP-1106', 'The signing key is not authorized for the agent in `from`.', 'key');
      }
    }
    const text = this.#decoding.textOf(envelope, this.#parts.keys);
    if (text === undefined) return refuse('AMP-1101', 'The signature does not match.', 'sig');
    this.#latestAt = Math.max(this.#latestAt, envelope.at);
    return accept({ envelope: envelope as Verified<Envelope>, text });
  }

  #checkTime(envelope: Envelope, isArchived: boolean): Checked<Envelope> {
    const nowMs = this.#parts.clock.nowMs();
    if (envelope.mesh !== this.#parts.mesh) {
      return refuse('AMP-1105', `The message is for mesh ${envelope.mesh}.`, 'mesh');
    }
    if (envelope.at > nowMs + limits.clockSkewMs) {
      return refuse('AMP-1012', 'The message is dated in the future.', 'at');
    }
    if (
      !isArchived &&
      expiryOf(envelope, nowMs, this.#parts.clockAheadMsOf?.(envelope.from as Did)) <= nowMs
    ) {
      return refuse('AMP-1011', 'The message has expired.', 'ttlMs');
    }
    return accept(envelope);
  }
}

/**
 * Returns the expiry in Unix ms. The TTL starts at the send time or the receive time, whichever is earlier.
 * @param senderAheadMs how far the sender's clock is ahead of the receiver's
 */
export function expiryOf(
  envelope: Pick<Envelope, 'at' | 'ttlMs'>,
  receivedAtMs: number,
  senderAheadMs = 0,
): number {
  return Math.min(envelope.at - Math.min(0, senderAheadMs), receivedAtMs) + envelope.ttlMs;
}
