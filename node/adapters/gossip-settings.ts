/**
 * The gossipsub configuration: a fixed topic set, mandatory signatures, limits on all peer-controlled resources, and
 * peer scoring that graylists a peer after four invalid messages.
 * @see Vyzovitis et al. 2020, "GossipSub: Attack-Resilient Message Propagation in the Filecoin and ETH2.0 Networks"
 */
import type { GossipsubOpts } from '@libp2p/gossipsub';
import { StrictSign } from '@libp2p/gossipsub';

/** A batch of envelopes is at most 64 KiB, and a CRDT frame with its proof is less than twice that. */
export const publishBytesMax = 128 * 1024;
/** Maximum size of a gossip packet with signature and headers. A larger one closes the peer's stream. */
const wireBytesMax = 256 * 1024;
/** Limit of the outbound buffer per peer. */
const outboundBufferBytesMax = 16 * 1024 * 1024;
/** Maximum number of messages in one IHAVE, IWANT or reply. */
const listLengthMax = 5_000;
/** IDONTWANT costs as much as a small message, so it is sent only above this size. Lodestar measured the threshold. */
const idontwantBytesMin = 16 * 1024;

/**
 * The P4 penalty is weight × (rejected messages)²: -6, -24, -54 and -96 for one to four. With the graylist threshold at
 * -80, the fourth graylists a new peer and the fifth a peer with the best score (+10 topic, +10 application score).
 */
const rejectWeight = -6;
const scoreCap = 10;
/**
 * Score offset for relayed neighbours. With a negative score they still get this node's own publications and IHAVE
 * gossip, but no forwarded messages. Their relay already forwards these messages over the same link.
 */
export const relayedScore = -scoreCap;
const graylistThreshold = -80;
/** The rejected-message counter decays to 1% in ten minutes, with one decay step per second. */
const rejectDecay = 0.01 ** (1 / 600);

export interface GossipSettings {
  readonly topics: readonly string[];
  /** The application-specific score of a peer, by peer id string. It is clamped to [-100, 10]. */
  readonly scoreOf: (peer: string) => number;
}

export function gossipOptions({ topics, scoreOf }: GossipSettings): Partial<GossipsubOpts> {
  return {
    globalSignaturePolicy: StrictSign,
    allowedTopics: new Set(topics),
    fallbackToFloodsub: false,
    doPX: false,
    emitSelf: false,
    asyncValidation: true,
    // Process each peer's messages sequentially, so that a flood causes backpressure instead of using memory.
    awaitRpcHandler: true,
    awaitRpcMessageHandler: true,
    batchPublish: true,
    floodPublish: true,
    runOnLimitedConnection: true,
    maxInboundStreams: 4,
    maxOutboundStreams: 4,
    maxInboundDataLength: wireBytesMax,
    maxOutboundBufferSize: outboundBufferBytesMax,
    maxTopicBytesPerPeer: 64 * 1024,
    idontwantMinDataSize: idontwantBytesMin,
    idontwantMaxMessages: 200,
    // A neighbour that has not delivered an offered message by then is penalized. The 3 s default penalizes busy links.
    gossipsubIWantFollowupMs: 12_000,
    decodeRpcLimits: {
      maxSubscriptions: 100,
      maxMessages: listLengthMax,
      maxIhaveMessageIDs: listLengthMax,
      maxIwantMessageIDs: listLengthMax,
      maxIdontwantMessageIDs: 200,
      maxControlMessages: 100,
      maxPeerInfos: 0,
    },
    // Lets duplicates skip the signature check. The id is cached only after the first copy has been verified.
    fastMsgIdFn: (message) => fastMessageId(message.from, message.seqno),
    scoreThresholds: {
      gossipThreshold: relayedScore,
      publishThreshold: -50,
      graylistThreshold,
      acceptPXThreshold: 1_000,
      opportunisticGraftThreshold: 1,
    },
    scoreParams: {
      topics: Object.fromEntries(topics.map((topic) => [topic, topicScore])),
      topicScoreCap: scoreCap,
      appSpecificScore: (peer) => Math.max(-100, Math.min(scoreCap, scoreOf(peer))),
      appSpecificWeight: 1,
      // Tolerate a lab behind one IP address, but penalize a Sybil attack with many identities on one machine.
      IPColocationFactorThreshold: 32,
      IPColocationFactorWeight: -1,
      IPColocationFactorWhitelist: new Set(['127.0.0.1', '::1', '0:0:0:0:0:0:0:1']),
      behaviourPenaltyThreshold: 6,
      behaviourPenaltyWeight: -10,
      behaviourPenaltyDecay: 0.95,
      decayInterval: 1_000,
      decayToZero: 0.01,
      retainScore: 3_600_000,
    },
  };
}

/** Traffic on these topics is irregular, so mesh peers are not penalized for delivering nothing (P3 is off). */
const topicScore = {
  topicWeight: 1,
  timeInMeshWeight: scoreCap / 2 / 3_600,
  timeInMeshQuantum: 1_000,
  timeInMeshCap: 3_600,
  firstMessageDeliveriesWeight: 0.1,
  firstMessageDeliveriesDecay: 0.99,
  firstMessageDeliveriesCap: 50,
  meshMessageDeliveriesWeight: 0,
  meshMessageDeliveriesDecay: 0.5,
  meshMessageDeliveriesCap: 100,
  meshMessageDeliveriesThreshold: 1,
  meshMessageDeliveriesWindow: 2_000,
  meshMessageDeliveriesActivation: 5_000,
  meshFailurePenaltyWeight: 0,
  meshFailurePenaltyDecay: 0.5,
  invalidMessageDeliveriesWeight: rejectWeight,
  invalidMessageDeliveriesDecay: rejectDecay,
};

function fastMessageId(from: Uint8Array | undefined, sequence: Uint8Array | undefined): string {
  return Buffer.concat([from ?? new Uint8Array(), sequence ?? new Uint8Array()]).toString('latin1');
}
