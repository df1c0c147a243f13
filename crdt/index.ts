/**
 * What peers remember together: signed frames, the replica of a space, the knowledge graph over it, traces.
 *
 * A frame is a signed, hash-chained Yjs update of one author. It is judged by a strict grammar before Yjs sees
 * it, so no peer can forge, erase, overwrite or block what another wrote.
 *
 * ```ts
 * const replica = createReplica({ hash: keys.hash, membership }, { mesh, space });
 * const effects = replica.step({ type: 'local-edit', atMs, author, request, members, edits });
 * ```
 */

export { ClassicView } from './classic/index.ts';
export { compactUpdates } from './documents/index.ts';
export {
  type Checkpoint,
  checkpointSignature,
  checkpointSigningBytes,
  decodeRun,
  type Edit,
  encodeRun,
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
  askBelief,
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
export { TraceView } from './traces/index.ts';
