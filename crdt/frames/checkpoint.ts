/**
 * A checkpoint is an author's signed statement that a new epoch contains all live entries of earlier epochs. A replica
 * that has the new epoch up to the named head no longer needs the earlier ones, so late joiners start from it. Only the
 * author can compact its own log.
 */
import type { Did } from '../../protocol/brand.ts';
import { fromBase64Url, toBase64Url } from '../../protocol/bytes.ts';
import { accept, type Checked, refuse } from '../../protocol/errors.ts';
import { isDid } from '../../protocol/identity/did.ts';
import { type SignatureDomain, signingBytes } from '../../protocol/signing/canonical.ts';
import type { SignatureClaim } from '../../protocol/signing/signing.ts';

export const checkpointDomain: SignatureDomain = 'amp/1/checkpoint';
/** Earlier epochs one checkpoint may replace. */
export const supersededMax = 64;

/** A position in an author's hash chain. */
export interface EpochHead {
  readonly epoch: string;
  readonly seq: number;
  /** Hash of the frame at `seq`, hexadecimal. */
  readonly head: string;
}

export interface CheckpointContent {
  readonly record: 'checkpoint';
  readonly v: 1;
  readonly mesh: string;
  readonly space: string;
  readonly author: Did;
  readonly key?: Did;
  /** The superseded epochs, each with its head at the time of the checkpoint. */
  readonly supersedes: readonly EpochHead[];
  /** The frame of the new epoch at which the copy of the live entries is complete. */
  readonly next: EpochHead;
  readonly at: number;
}

export interface Checkpoint extends CheckpointContent {
  /** Base64url of 64 bytes. */
  readonly sig: string;
}

export function checkpointSigningBytes(content: CheckpointContent): Uint8Array {
  return signingBytes(checkpointDomain, content as unknown as Record<string, unknown>);
}

export function sealCheckpoint(content: CheckpointContent, sig: Uint8Array): Checkpoint {
  return { ...content, sig: toBase64Url(sig) };
}

export function checkpointSignature(checkpoint: Checkpoint): SignatureClaim {
  return {
    signer: checkpoint.key ?? checkpoint.author,
    bytes: checkpointSigningBytes(checkpoint),
    sig: checkpoint.sig,
  };
}

const fields = new Set('record v mesh space author key supersedes next at sig'.split(' '));

/** Validates the fields of a peer's checkpoint. The caller must still verify its signature. */
export function readCheckpoint(value: unknown): Checked<Checkpoint> {
  const c = value as Partial<Checkpoint> | null;
  if (typeof c !== 'object' || c === null) return bad('', 'is not an object');
  for (const name of Object.keys(c)) {
    if (!fields.has(name)) return bad(name, 'is not a field of a checkpoint');
  }
  if (c.record !== 'checkpoint' || c.v !== 1) return bad('v', 'is not a checkpoint of version 1');
  if (!isLabel(c.mesh)) return bad('mesh', 'is malformed');
  if (!isLabel(c.space)) return bad('space', 'is malformed');
  if (typeof c.author !== 'string' || !isDid(c.author)) return bad('author', 'is not a DID');
  if (c.key !== undefined && (typeof c.key !== 'string' || !isDid(c.key))) return bad('key', 'is not a DID');
  if (!Array.isArray(c.supersedes) || c.supersedes.length > supersededMax) {
    return bad('supersedes', 'is malformed');
  }
  if (c.supersedes.length === 0 || !c.supersedes.every(isHead)) return bad('supersedes', 'is malformed');
  if (!isHead(c.next) || c.supersedes.some((head) => head.epoch === c.next!.epoch)) {
    return bad('next', 'is malformed');
  }
  if (typeof c.at !== 'number' || !Number.isSafeInteger(c.at) || c.at < 0) {
    return bad('at', 'is not a valid time');
  }
  const sig = typeof c.sig === 'string' ? fromBase64Url(c.sig) : undefined;
  return sig?.length === 64 ? accept(c as Checkpoint) : bad('sig', 'is not valid base64url of 64 bytes');
}

function isLabel(value: unknown): boolean {
  return typeof value === 'string' && /^[A-Za-z0-9._:-]{1,64}$/.test(value);
}

function isHead(value: unknown): value is EpochHead {
  const head = value as Partial<EpochHead> | null;
  return (
    typeof head === 'object' &&
    head !== null &&
    Object.keys(head).length === 3 &&
    typeof head.epoch === 'string' &&
    /^[0-9a-f]{32}$/.test(head.epoch) &&
    Number.isSafeInteger(head.seq) &&
    head.seq! >= 0 &&
    typeof head.head === 'string' &&
    /^[0-9a-f]{64}$/.test(head.head)
  );
}

function bad(path: string, what: string): ReturnType<typeof refuse> {
  return refuse('AMP-1701', `The checkpoint's ${path === '' ? 'record' : path} ${what}.`, path);
}
