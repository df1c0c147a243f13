/**
 * The CRDT layer: signed frames, the replica of a space, the knowledge graph on top of it, and traces (stigmergy).
 *
 * A frame is one author's signed, hash-chained Yjs update. It is validated against a strict grammar before Yjs sees it,
 * so no peer can forge, erase, overwrite or block another's writes.
 *
 * ```ts
 * const replica = createReplica({ hash: keys.hash, membership }, { mesh, space });
 * const effects = replica.step({ type: 'local-edit', atMs, author, request, members, edits });
 * ```
 */

export { ClassicView } from './classic/index.ts';

export {
  type Checkpoint,
  checkpointSignature,
  checkpointSigningBytes,
  decodeRun,
  type Edit,
  type ForkProof,
  type Frame,
  type FrameContent,
  forkProofSignatures,
  frameName,
  frameSignature,
  frameSigningBytes,
  type HashBytes,
  isForkRoot,
  Refused,
  readFrameRecord,
  sealCheckpoint,
  sealFrame,
  toForkProofRecord,
  toFrameRecord,
  verifyForkProof,
} from './frames/index.ts';
export {
  type AgentOwner,
  attestEdit,
  type CertifiedClaim,
  type ClaimConflict,
  choosePolicy,
  claimDecision,
  claimEdit,
  contentDigest,
  createGraph,
  defaultPolicy,
  EntityVectorIndex,
  entityTextLengths,
  findPath,
  type Graph,
  type GraphAnswer,
  type GraphEffect,
  type GraphFilter,
  type GraphInput,
  GraphView,
  type Independence,
  isEntityKnown,
  listOpen,
  type Policy,
  queryGraph,
  readClaimDecision,
  relateEdit,
  resolveEdit,
  retractEdit,
} from './graph/index.ts';
export {
  createReplica,
  type EntryChange,
  frameBucket,
  type Head,
  type Membership,
  type Replica,
  type ReplicaEffect,
  type ReplicaInit,
  type ReplicaInput,
  readRanges,
  readStoredLog,
  readSummary,
  replayLog,
  type StoredLog,
} from './replica/index.ts';
export { TraceView, traceAmountMax, vanishedBelow } from './traces/index.ts';
