/**
 * Stores frames as one row each, in chain order. A row starts with an eight-byte checksum of the frame's hash and
 * signature, which reveals corruption. A lost row shows as a gap in the chain. Both cases are fetched again from peers.
 */
import type { Did } from '../../protocol/brand.ts';
import type { Persist } from '../../protocol/machine.ts';
import type { StoredRow } from '../../protocol/ports.ts';
import { Refused } from '../frames/byte-reader.ts';
import { type Checkpoint, readCheckpoint } from '../frames/checkpoint.ts';
import { type ForkProof, readForkProof } from '../frames/fork-proof.ts';
import type { Frame, HashBytes } from '../frames/frame.ts';
import { decodeRun, encodeRun, runFormat } from '../frames/frame-run.ts';

export const frameBucket = 'frame';
export const proofBucket = 'fork';
export const checkpointBucket = 'checkpoint';
export const writerBucket = 'writer';
const checkBytes = 8;

export function frameRowKey(space: string, author: Did, epoch: string, seq: number): string {
  return `${space}/${author}/${epoch}/${seq.toString(16).padStart(8, '0')}`;
}

/** The rows of a chain from one seq to another, as a half-open key range. */
export function frameRowRange(
  space: string,
  author: Did,
  epoch: string,
  fromSeq: number,
  toSeq: number,
): [string, string] {
  return [frameRowKey(space, author, epoch, fromSeq), frameRowKey(space, author, epoch, toSeq + 1)];
}

/** All rows of a space: `/` is followed by `0` in the order of the keys. */
export function spaceRange(space: string): [string, string] {
  return [`${space}/`, `${space}0`];
}

export function persistFrame(frame: Frame, hash: HashBytes): Persist {
  const value = encodeRun([frame], checksum(frame, hash));
  return {
    type: 'persist',
    bucket: frameBucket,
    key: frameRowKey(frame.space, frame.author, frame.epoch, frame.seq),
    value,
  };
}

export interface RowPlace {
  readonly author: Did;
  readonly epoch: string;
  readonly seq: number;
}

/** Parses a row key. Keys are written locally, so they are not validated. */
export function readRowKey(key: string): RowPlace {
  const [, author, epoch, seq] = key.split('/') as [string, Did, string, string];
  return { author, epoch, seq: Number.parseInt(seq, 16) };
}

/** Returns a row's frame, or `undefined` if the row is corrupt. */
export function readRow(row: StoredRow, mesh: string, space: string, hash: HashBytes): Frame | undefined {
  if (typeof row.value === 'string') return undefined;
  const { author, epoch, seq } = readRowKey(row.key);
  const frames = decodeRun(row.value.subarray(checkBytes), { mesh, space, author, epoch }, hash);
  if (frames instanceof Refused || frames.length !== 1) return undefined;
  const frame = frames[0]!;
  const isWhole = checksum(frame, hash).every((byte, i) => byte === row.value[i]);
  return isWhole && frame.seq === seq ? frame : undefined;
}

/** The format of a row that a newer release wrote; `undefined` for any other. */
export function newerFormatOf({ value }: StoredRow): number | undefined {
  const format = typeof value === 'string' ? 0 : (value[checkBytes] ?? 0);
  return format > runFormat ? format : undefined;
}

/** Returns a row's fork proof, or `undefined` if the row is corrupt. */
export function readProofRow(row: StoredRow, hash: HashBytes): ForkProof | undefined {
  const proof = readForkProof(parseRow(row), hash);
  return proof.ok ? proof.value : undefined;
}

/** Returns a row's checkpoint, or `undefined` if the row is corrupt. */
export function readCheckpointRow(row: StoredRow): Checkpoint | undefined {
  const checkpoint = readCheckpoint(parseRow(row));
  return checkpoint.ok ? checkpoint.value : undefined;
}

/** Parses a row as JSON. Returns `undefined` if the row holds no JSON. */
export function parseRow(row: StoredRow): unknown {
  try {
    return typeof row.value === 'string' ? JSON.parse(row.value) : undefined;
  } catch {
    return undefined;
  }
}

/** Computes a row's checksum over the frame's hash, which covers the content, and its signature. */
function checksum(frame: Frame, hash: HashBytes): Uint8Array {
  nameAndSignature.set(frame.hash);
  nameAndSignature.set(frame.sig, 32);
  return hash(nameAndSignature).subarray(0, checkBytes);
}

/** A scratch buffer, overwritten for each checksum. */
const nameAndSignature = new Uint8Array(96);
