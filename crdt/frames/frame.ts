/**
 * A frame is one author's signed write to one space, verifiable on its own and offline. An epoch is one hash chain of
 * an author's frames. A frame's id is the SHA-256 of its signed bytes, so a second signature over the same content is
 * the same frame.
 *
 * @see Kleppmann, "Making CRDTs Byzantine fault tolerant", PaPoC 2022 (operations named by hash)
 */
import type { Did } from '../../protocol/brand.ts';
import { fromBase64Url, toBase64Url, toHex, utf8 } from '../../protocol/bytes.ts';
import { accept, type Checked, refuse } from '../../protocol/errors.ts';
import { isDid } from '../../protocol/identity/did.ts';
import type { SignatureDomain } from '../../protocol/signing/canonical.ts';
import type { SignatureClaim } from '../../protocol/signing/signing.ts';
import { updateBytesMax } from './update-parser.ts';

export const frameDomain: SignatureDomain = 'amp/1/frame';

/** The content of a frame, before it is signed. */
export interface FrameContent {
  readonly mesh: string;
  readonly space: string;
  readonly author: Did;
  /** The session key, if the author's node signs for the author. The key is the same for the whole epoch. */
  readonly key?: Did;
  /** The id of this chain: 128 random bits in hex, never a counter. Each unclean start begins a new epoch. */
  readonly epoch: string;
  /** 0, 1, 2 … within the epoch. */
  readonly seq: number;
  /** The previous frame's hash. At seq 0 it is the last known head of the author's previous epoch, or empty. */
  readonly prev: string;
  /** The version of the space's membership record that the author knew. */
  readonly members: string;
  /** Hybrid logical time in integer Unix ms. It never decreases within an epoch. */
  readonly at: number;
  /** A Yjs V1 update within the write grammar. */
  readonly update: Uint8Array;
}

/** A signed frame in memory, with its derived fields cached. */
export interface Frame extends FrameContent {
  /** 64 bytes. */
  readonly sig: Uint8Array;
  /** The bytes that `sig` signs. */
  readonly signedBytes: Uint8Array;
  /** The frame's 32-byte id. */
  readonly hash: Uint8Array;
}

/** The JSON form of a frame, used in `records` batches and for display. */
export interface FrameRecord {
  readonly record: 'frame';
  readonly v: 1;
  readonly mesh: string;
  readonly space: string;
  readonly author: Did;
  readonly key?: Did;
  readonly epoch: string;
  readonly seq: number;
  readonly prev: string;
  readonly members: string;
  readonly at: number;
  /** Base64url. */
  readonly update: string;
  /** Base64url. */
  readonly sig: string;
}

export type HashBytes = (bytes: Uint8Array) => Uint8Array;

const epochPattern = /^[0-9a-f]{32}$/;
const hashPattern = /^[0-9a-f]{64}$/;
const labelPattern = /^[A-Za-z0-9._:-]{1,64}$/;
const membersPattern = /^[A-Za-z0-9._:-]{0,64}$/;
const updateTextMax = Math.ceil((updateBytesMax * 4) / 3);

/** Returns the canonical JSON (RFC 8785) under the domain tag. All fields are ASCII, so a string template is enough. */
export function frameSigningBytes(content: FrameContent): Uint8Array {
  const key = content.key === undefined ? '' : `"key":"${content.key}",`;
  return utf8(
    `${frameDomain}\n{"at":${content.at},"author":"${content.author}","epoch":"${content.epoch}",${key}` +
      `"members":"${content.members}","mesh":"${content.mesh}","prev":"${content.prev}","record":"frame",` +
      `"seq":${content.seq},"space":"${content.space}","update":"${toBase64Url(content.update)}","v":1}`,
  );
}

/** Combines content and signature into a frame. The runtime verifies the signature with {@link frameSignature}. */
export function sealFrame(content: FrameContent, sig: Uint8Array, hash: HashBytes): Frame {
  const signedBytes = frameSigningBytes(content);
  const key = content.key === undefined ? {} : { key: content.key };
  return {
    mesh: content.mesh,
    space: content.space,
    author: content.author,
    ...key,
    epoch: content.epoch,
    seq: content.seq,
    prev: content.prev,
    members: content.members,
    at: content.at,
    update: content.update,
    sig,
    signedBytes,
    hash: hash(signedBytes),
  };
}

/** Returns a frame's signature to verify. It is by the author, or by a session key that needs an attachment record. */
export function frameSignature(frame: Frame): SignatureClaim {
  return { signer: frame.key ?? frame.author, bytes: frame.signedBytes, sig: toBase64Url(frame.sig) };
}

export function toFrameRecord(frame: Frame): FrameRecord {
  const { mesh, space, author, key, epoch, seq, prev, members, at } = frame;
  const session = key === undefined ? {} : { key };
  const head = {
    record: 'frame',
    v: 1,
    mesh,
    space,
    author,
    ...session,
    epoch,
    seq,
    prev,
    members,
    at,
  } as const;
  return { ...head, update: toBase64Url(frame.update), sig: toBase64Url(frame.sig) };
}

const recordKeys = new Set('record v mesh space author key epoch seq prev members at update sig'.split(' '));

/** Validates the fields of a peer's frame record. Does not check its signature, chain position or write grammar. */
export function readFrameRecord(value: unknown, hash: HashBytes): Checked<Frame> {
  if (typeof value !== 'object' || value === null) return bad('', 'is not an object');
  const record = value as Partial<Record<keyof FrameRecord, unknown>>;
  for (const name of Object.keys(record)) {
    if (!recordKeys.has(name)) return bad(name, 'is not a field of a frame');
  }
  if (record.record !== 'frame' || record.v !== 1) return bad('v', 'is not a frame of version 1');
  const { sig, update, ...rest } = record;
  if (typeof update !== 'string' || update.length > updateTextMax) {
    return bad('update', 'is not a string, or is too long');
  }
  const updateBytes = fromBase64Url(update);
  if (updateBytes === undefined) return bad('update', 'is not valid base64url');
  const sigBytes = typeof sig === 'string' && sig.length === 86 ? fromBase64Url(sig) : undefined;
  if (sigBytes === undefined) return bad('sig', 'is not valid base64url of 64 bytes');
  const content = { ...rest, update: updateBytes } as FrameContent;
  const wrong = findWrongField(content);
  return wrong === undefined ? accept(sealFrame(content, sigBytes, hash)) : bad(wrong, 'is malformed');
}

/** Returns the first invalid field, or `undefined`. */
export function findWrongField(content: FrameContent): keyof FrameContent | undefined {
  if (!isText(content.mesh, labelPattern)) return 'mesh';
  if (!isText(content.space, labelPattern)) return 'space';
  if (typeof content.author !== 'string' || !isDid(content.author)) return 'author';
  if (content.key !== undefined && (typeof content.key !== 'string' || !isDid(content.key))) return 'key';
  if (!isText(content.epoch, epochPattern)) return 'epoch';
  if (!isCount(content.seq, 2 ** 31)) return 'seq';
  const isFirst = content.prev === '' && content.seq === 0;
  if (!isText(content.prev, hashPattern) && !isFirst) return 'prev';
  if (!isText(content.members, membersPattern)) return 'members';
  if (!isCount(content.at, 2 ** 47)) return 'at';
  return content.update.length > updateBytesMax ? 'update' : undefined;
}

function isText(value: unknown, pattern: RegExp): boolean {
  return typeof value === 'string' && pattern.test(value);
}

function isCount(value: unknown, max: number): boolean {
  return (
    typeof value === 'number' &&
    Number.isSafeInteger(value) &&
    value >= 0 &&
    value < max &&
    !Object.is(value, -0)
  );
}

function bad(path: string, what: string): ReturnType<typeof refuse> {
  return refuse('AMP-1701', `The frame's ${path === '' ? 'record' : path} ${what}.`, path);
}

/** Returns an epoch's Yjs client id: its first 32 bits, the width of the ids that Yjs generates. */
export function clientOfEpoch(epoch: string): number {
  return Number.parseInt(epoch.slice(0, 8), 16);
}

export function frameName(frame: Pick<Frame, 'hash'>): string {
  return toHex(frame.hash);
}
