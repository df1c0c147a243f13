/**
 * Parsing and signature checks that depend only on the bytes, not on time or node state. A real node has its own
 * instance. Simulated peers share a caching one, so data that reaches a thousand peers is parsed and verified once.
 */
import { RecordMemo } from '../../../discovery/record-memo.ts';
import { readUtf8 } from '../../../protocol/bytes.ts';
import { envelopeDomain, listSignatures, readEnvelope } from '../../../protocol/decode.ts';
import type { Checked } from '../../../protocol/errors.ts';
import type { JsonObject } from '../../../protocol/json.ts';
import type { Envelope } from '../../../protocol/messages.ts';
import type { Keys } from '../../../protocol/ports.ts';
import { type Attachment, attachmentSignature } from '../../../protocol/records.ts';
import { checkSignature } from '../../../protocol/signing/signing.ts';
import { AttachmentCache } from './attachment-cache.ts';
import { type Packet, readPacket } from './packets.ts';

export interface Decoding {
  readPacket(bytes: Uint8Array): Checked<Packet>;
  /** Validates an envelope against its schema. {@link textOf} checks the signatures. */
  readEnvelope(object: JsonObject): Checked<Envelope>;
  /**
   * Returns the canonical text of a well-formed envelope (canonical JSON of the unsigned part, then the signature), or
   * `undefined` if a signature is invalid.
   */
  textOf(envelope: Envelope, keys: Keys): string | undefined;
  /** Interns the text of a message, so that simulated peers share one copy. */
  internText(text: string): string;
  isAttachmentSigned(attachment: Attachment, keys: Keys): boolean;
  /**
   * Applies the validator `read` to a packet body. The result may be cached and shared, so `read` must be the same
   * function on all peers and depend only on its input, and callers must not mutate the result.
   */
  readBody<Body extends object>(
    object: JsonObject,
    read: (object: JsonObject) => Checked<Body>,
  ): Checked<Body>;
  readonly records: RecordMemo;
  /** Cache of verified attachment records. */
  readonly attachments: AttachmentCache;
}

export function createDecoding(attachments = new AttachmentCache()): Decoding {
  const recall = (value: unknown) => attachments.recall(value);

  return {
    readPacket: (bytes) => readPacket(bytes, recall),
    readEnvelope,
    textOf(envelope, keys) {
      const claims = listSignatures(envelope);
      if (!claims.every((claim) => checkSignature(keys, claim))) return undefined;
      // The first entry is the envelope's own signature. Its bytes hold the canonical text, which is costly to rebuild.
      const canonical = readUtf8(claims[0]!.bytes.subarray(envelopeDomain.length + 1));
      return canonical === undefined ? undefined : withSignature(canonical, envelope.sig);
    },
    internText: (text) => text,
    isAttachmentSigned(attachment, keys) {
      if (attachments.recall(attachment) !== undefined) return true;
      if (!checkSignature(keys, attachmentSignature(attachment))) return false;
      attachments.keep(attachment);
      return true;
    },
    readBody: (object, read) => read(object),
    // Duplicates of a heartbeat arrive within seconds, and a mesh sends at most ten heartbeats per second.
    records: new RecordMemo({ recordsMaxOf: { 'amp/1/presence': 256 } }),
    attachments,
  };
}

/** Appends `sig` as the last field of the JSON object `canonical`. */
export function withSignature(canonical: string, sig: string): string {
  return `${canonical.slice(0, -1)},"sig":"${sig}"}`;
}
