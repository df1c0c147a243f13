/**
 * The limits on everything in discovery that peers can make grow. The values are estimates unless a source is given.
 */
export const discoveryLimits = {
  /** The size limit of a capability record as canonical JSON. kad-dht limits its own records to the same size. */
  capabilityBytesMax: 4 * 1024,
  /** The text of a capability or a query, in characters. */
  textLengthMax: 2_000,
  /** Example requests of one capability. */
  examplesMax: 16,
  /** Maximum lifetime of a record, which bounds how long an older version can stay valid. */
  recordLifetimeMs: 24 * 3_600_000,
  /** The size limit of a beacon as canonical JSON. In base64url it still fits into one index message. */
  beaconBytesMax: 32 * 1024,
  /** The maximum number of busy and offline agents that one beacon lists. The busiest come first. */
  beaconAgentsMax: 200,
  /** An annex carries one dense vector of at most this many dimensions, one byte each. */
  annexDimensionsMax: 2_000,
  annexBytesMax: 8 * 1024,
  outcomeBytesMax: 2 * 1024,
  /** The size limit of a team history record, enough for 31 members with their skills. */
  playBytesMax: 12 * 1024,
  /** Capabilities that a reader keeps of one agent. */
  recordsPerAgentMax: 64,
  /** Capabilities that a reader keeps of one node. */
  recordsPerNodeMax: 10_000,
  /** Records that a gossip index keeps; above about 10⁴ agents the DHT index is the right one. */
  recordsMax: 50_000,
  /** (agent, capability) pairs whose highest sequence number is remembered. */
  sequencesMax: 200_000,
  /** Nodes whose beacons are kept. */
  nodesMax: 20_000,
  /** The size limit of an index protocol message, in bytes of JSON. */
  indexMessageBytesMax: 48 * 1024,
  /** The maximum number of messages in the reply to one pull. */
  pullMessagesMax: 64,
  /** Nodes that one pull names. */
  pullNodesMax: 64,
  /** Hits that one query may ask for. */
  hitsMax: 1_000,
  /** Nodes that a holder lists because it had no room for their workers of one skill. */
  censusNodesMax: 1_000,
  /** Skills in one query. */
  skillsMax: 32,
} as const;
