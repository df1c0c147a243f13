/** The parameters of the DHT index. README.md has the measurements behind them. */
export const dhtDefaults = {
  /** Number of buckets in which each record is stored. */
  copyCount: 3,
  /** Buckets in which a query looks, for each skill. */
  probeCount: 4,
  /**
   * Up to this many nodes, a query asks every node for its own records instead of using lookups. At two messages per
   * node this is cheaper and misses nothing. The limit is divided among a query's skills.
   */
  everybodyMax: 16,
  /** Number of holders that store a bucket's record and that a query asks (a ring). One honest holder is enough. */
  ringSize: 3,
  /** If the nodes closest to a key are full, the next closest ring takes over, up to this many rings. */
  ringsMax: 6,
  /** Maximum number of records that one holder stores per concept bucket. */
  bucketRecordsMax: 80,
  /** Maximum number of records that one holder stores per domain bucket. */
  domainRecordsMax: 240,
  /** Up to this many records in the mesh, each is also stored in one common bucket. */
  sparseRecordsMax: 500,
  /** Maximum total number of records that one holder stores. */
  holderRecordsMax: 4_000,
  /**
   * Once the mesh size is known, a holder stores at most this multiple of its fair share, but at least `fairShareMin`.
   * Rejected records go to the next ring.
   */
  fairSharesMax: 4,
  fairShareMin: 64,
  /** Maximum number of records per agent, and per node, that one holder stores in a bucket. */
  agentRecordsMax: 4,
  nodeRecordsMax: 40,
  /**
   * The republish interval. In a mesh that replaces a tenth of its nodes per minute, one copy in ten is lost in that
   * time.
   */
  republishMs: 60_000,
  /** The same while searches use gossip. Among 32 idle nodes, republishing each minute is half of all traffic. */
  reserveRepublishMs: 135_000,
  /** How long a holder stores a record that is not republished. */
  holdMs: 150_000,
  /** How long a node may take to answer, besides its travel time. */
  answerMs: 1_000,
  /** Retry delay after a put that no holder answered. */
  retryMs: 3_000,
  /** After this long, a query returns its partial result. */
  deadlineMs: 10_000,
  /** Travel times extend the deadline by at most this, because a client waits 15 s for its node. */
  travelMsMax: 4_000,
  /** Messages that one query may cause; outer rings are left out when they would not fit. */
  messagesMax: 190,
  /**
   * Byte budget of one query including lookups, beyond which outer rings are skipped. Running rings can add a third.
   */
  bytesMax: 92 * 1024,
  /** Number of extra candidates probed beyond the limit, because some will be dead. */
  spareCount: 3,
} as const;

export type DhtSettings = { readonly [Name in keyof typeof dhtDefaults]: number };
