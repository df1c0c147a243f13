/** Limits on everything that a peer or agent can make grow. Values are heuristic unless a source is given. */
export const limits = {
  /** Maximum size of one message on an agent's socket, and of one envelope between nodes. */
  messageBytesMax: 256 * 1024,
  /** Above this size, a message's long fields move into a blob. It is also the capacity of one publication. */
  inlineBytesMax: 64 * 1024,
  /** Maximum size of message content sent as a blob. A reader needs about three times as much memory. */
  longBytesMax: 64 * 1024 * 1024,
  jsonDepthMax: 32,
  jsonKeyCountMax: 1_000,
  /** One string value, in UTF-16 code units. */
  stringLengthMax: 64 * 1024,
  keyLengthMax: 256,
  extBytesMax: 4 * 1024,
  /** Maximum size of a message's `context` field. */
  contextBytesMax: 16 * 1024,
  nameLengthMax: 64,
  referencesMax: 64,
  attachmentsMax: 64,
  requirementsMax: 64,
  receiversMax: 256,
  /** A packet or gossip batch between nodes. */
  batchBytesMax: 64 * 1024,
  batchEnvelopesMax: 64,
  /** Messages dated more than this far in the future are rejected. */
  clockSkewMs: 60_000,
  ttlDefaultMs: 3_600_000,
  /** How long a message may wait for an offline agent. */
  mailboxMs: 24 * 3_600_000,
  attachmentLifetimeMs: 24 * 3_600_000,
  /** How long other nodes list a transient agent after its last renewal. Longer than the tolerated clock skew. */
  transientAttachmentMs: 10 * 60_000,
  /** Spaces with up to this many nodes use direct sends instead of gossip, so non-members do not see their traffic. */
  directSpaceNodesMax: 32,
} as const;
