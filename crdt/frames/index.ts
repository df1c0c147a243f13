/**
 * Frames: signed, hash-chained Yjs updates that are validated against a strict grammar before Yjs sees them.
 *
 * ```ts
 * const read = readFrameRecord(json, keys.hash);
 * if (read.ok && checkSignature(keys, frameSignature(read.value))) replica.step({ type: 'frame-received', … });
 * ```
 */

export { Refused } from './byte-reader.ts';
export { ByteWriter } from './byte-writer.ts';
export {
  type Checkpoint,
  checkpointSignature,
  checkpointSigningBytes,
  readCheckpoint,
  sealCheckpoint,
  supersededMax,
} from './checkpoint.ts';
export { copyTimesKey, isCheckedCopy, toCopyEpoch } from './copy-times.ts';
export {
  type ForkProof,
  forkProofSignatures,
  isForkRoot,
  readForkProof,
  toForkProofRecord,
  verifyForkProof,
} from './fork-proof.ts';
export {
  clientOfEpoch,
  type Frame,
  type FrameContent,
  frameName,
  frameSignature,
  frameSigningBytes,
  type HashBytes,
  readFrameRecord,
  sealFrame,
  toFrameRecord,
} from './frame.ts';
export { decodeRun, encodeRun } from './frame-run.ts';
export { type FrameMark, GrammarIndex, type Slot } from './grammar-index.ts';
export { type ParsedUpdate, parseUpdate, rootName } from './update-parser.ts';
export { type Edit, writeUpdate } from './update-writer.ts';
export { ValuePool } from './value-pool.ts';
