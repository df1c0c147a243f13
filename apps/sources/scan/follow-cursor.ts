/**
 * A follower's position in each log. A file is recognised by its content, so that its position survives renaming, copying
 * and compression. The cursor is encrypted: its checksums cover unmasked text, and a forged offset could split a password.
 */
import { createCipheriv, createDecipheriv, randomBytes } from 'node:crypto';
import { deflateRawSync, inflateRawSync } from 'node:zlib';

export interface Position {
  /** The log's name without its rotation. */
  readonly log: string;
  readonly inode?: number | undefined;
  /** Set while the file is unchanged and read to its end. */
  readonly stamp?: string | undefined;
  /** The length and the checksum of the file's start. */
  readonly head: readonly [number, number];
  /** The bytes that were read, and the checksum of the last of them. -1 is the end of a compressed file. */
  readonly offset: number;
  readonly tail: number;
  /** The time of the last line that was read. For a command, also the number of lines with that time. */
  readonly at?: number | undefined;
  readonly countAt?: number | undefined;
  /** Lines before this time are skipped. */
  readonly since?: number | undefined;
  /** Another file had all its lines. It may be a copy in progress. */
  readonly isCopy?: boolean | undefined;
  /** More lines may have been written to it, so losing it is a gap. */
  readonly isActive?: boolean | undefined;
}

const cipherName = 'aes-256-gcm';
const nonceBytes = 12;
const tagBytes = 16;

export function sealCursor(positions: readonly Position[], key: Uint8Array): string {
  const nonce = randomBytes(nonceBytes);
  const cipher = createCipheriv(cipherName, key, nonce);
  const sealed = [cipher.update(deflateRawSync(JSON.stringify(positions))), cipher.final()];
  return Buffer.concat([nonce, ...sealed, cipher.getAuthTag()]).toString('base64url');
}

/** Returns `undefined` if this source has not made it. */
export function openCursor(cursor: string | undefined, key: Uint8Array): Position[] | undefined {
  if (cursor === undefined) return undefined;
  const bytes = Buffer.from(cursor, 'base64url');
  try {
    const cipher = createDecipheriv(cipherName, key, bytes.subarray(0, nonceBytes), {
      authTagLength: tagBytes,
    });
    cipher.setAuthTag(bytes.subarray(-tagBytes));
    const packed = Buffer.concat([cipher.update(bytes.subarray(nonceBytes, -tagBytes)), cipher.final()]);
    return JSON.parse(inflateRawSync(packed).toString());
  } catch {
    return undefined;
  }
}
