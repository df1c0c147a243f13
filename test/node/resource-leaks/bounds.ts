/** What may be larger after 4N life cycles than after N. */
import { discoveryLimits } from '../../../discovery/limits.ts';
import { callLimits } from '../../../protocol/calls/index.ts';
import { poolPeriods } from '../../../protocol/models/pool-report.ts';

/** By the file and variable that create a cache: the most entries that it holds. Its file names that limit. */
const nodeCaches = {
  'discovery/builtin-vectors.ts known': 1_000 + 2_000,
  'discovery/embed/word-table.ts kept': 2_048,
  'discovery/gossip/presence-leases.ts away': discoveryLimits.beaconAgentsMax,
  'discovery/learning/team-history.ts tallies': 20_000,
  'discovery/record-memo.ts known': 4_096,
  'node/access/senders.ts known': 4_096,
  'node/access/senders.ts recent': 4_096,
  'node/adapters/ed25519-keys.ts privateKeys': 1_024,
  'node/adapters/ed25519-keys.ts publicKeys': 4_096,
  'node/model-sharing/conversations.ts places': 100_000,
  // Two generations of unanswered awards, and the labels of skills and outcomes.
  'node/observability/work-metrics.ts': 2 * 10_000 + 2 * 200,
  // 500 skills with 25 entries each, and the questions of votes.
  'node/observability/work-history.ts': 500 * 27 + 100,
  'node/observability/work-history.ts questions': 100,
  'node/runtime/core/attachment-cache.ts bySignature': 20_000,
  'node/runtime/discovery/absent-agents.ts holding': discoveryLimits.recordsPerNodeMax,
  'node/runtime/delivery/vote-only.ts voteOnlySpaces': 64,
  'node/runtime/core/instance-table.ts': 20_000,
  'node/runtime/graph/search/claim-terms.ts stems': 20_000,
  'node/runtime/messaging/call-link.ts introduced': 10_000,
  'node/runtime/replication/call-reader.ts callers': 4_096,
  'node/runtime/replication/call-reader.ts permits': 4_096,
  'node/runtime/reputation/task-kinds.ts kindVectors': 2_000,
  'node/runtime/spaces/space-service.ts declined': 100_000,
  'node/runtime/spaces/space-service.ts opened': 512,
  'node/runtime/tokens/payers.ts signed': 4_096,
  'node/runtime/tokens/payers.ts verified': 4_096,
  'protocol/delivery/recent-deliveries.ts byId': 20_000,
  // These two hold for each skill or queue.
  'protocol/work/worker-health.ts recent': 16,
  'protocol/work/worker-health.ts workers': 1_024,
  'server/callers/caller-records.ts kept': 1_000,
  // One for each second of the web UI's window.
  'server/web-api/traffic.ts counts': 2 * 120 + 2,
  'rows of a2a/*': 1_000,
  'rows of events': 20_000,
  'rows of instance': 20_000,
  'rows of model-vector-1': 65_536,
  'rows of page-sessions': 64,
  'rows of work-history-1': 500,
};

const agentCaches = {
  'client/calls/call-memory.ts entries': 8_192,
  'client/calls/call-memory.ts finished': 8_192,
  'client/calls/call-memory.ts sessions': 10_000,
  'client/connection/agent.ts seen': 4_096,
  'client/connection/outbox.ts pendings': 4_096,
  'client/define/auction/make-bids.ts mailed': 1_000,
  'client/patterns/part-spaces.ts recent': 256,
  'client/define/votes/lost-voters.ts choices': 1_000,
  'client/define/serving/serve-skills.ts assignments': callLimits.openMax,
  'client/thinking/report-router.ts closed': 1_000,
  'client/thinking/report-router.ts relays': 1_000,
  'client/work/tasks.ts fences': 4_096,
};

/** By module and field. */
const pythonCaches = {
  'ampmesh _seen': 4_096,
  'ampmesh.calls.incoming _finished': 8_192,
  'ampmesh.calls.incoming _sessions': 10_000,
  'ampmesh.calls.incoming entries': 8_192,
  'ampmesh.decisions.votes _choices': 4_096,
  'ampmesh.define.skills _first_bids': 4_096,
  // Three amounts for each closed account.
  'ampmesh.thinking.account _spent': 3_000,
  'ampmesh.thinking.accounts _closed': 1_000,
  'ampmesh.thinking.reports by_id': 1_000,
};

/** The test has one model server. A step that has left its period stays until the next flush. */
const hourSteps = poolPeriods.hour.stepCount + 2;
const daySteps = poolPeriods.day.stepCount + 2;
const poolHistory = {
  'node/model-sharing/pool-history.ts hour': hourSteps,
  'node/model-sharing/pool-history.ts day': daySteps,
  'node/model-sharing/pool-history.ts step': hourSteps + daySteps,
  'rows of pool-history-1': hourSteps + daySteps + 1,
};

/** These are limited in bytes. The counts are for entries of 200 bytes. */
const inMebibytes = (size: number) => (size * 2 ** 20) / 200;
const sizedCaches = {
  'ampmesh.graph.own_entries _entries': inMebibytes(4),
  'client/graph/own-entries.ts entries': inMebibytes(4),
  'node/adapters/graph-view/sqlite-entities.ts cached': inMebibytes(2),
  'node/adapters/record-store.ts keys': inMebibytes(16),
  'node/adapters/record-store.ts name': inMebibytes(16),
  'node/adapters/record-store.ts slots': inMebibytes(16),
  'node/runtime/messaging/thread-cache.ts messages': inMebibytes(4),
  'protocol/raft/keeper-disk.ts foldedSizes': inMebibytes(32),
  'rows of kept-entries-1': inMebibytes(32),
};

const absentAgentsMax = 10_000;
const absentAgents = {
  'node/runtime/presence/local-agents.ts': absentAgentsMax,
  'node/runtime/presence/local-agents.ts agents': absentAgentsMax,
  'node/runtime/presence/local-agents.ts hostedByName': absentAgentsMax,
  'protocol/attachment/agent-table.ts mapped': 100_000,
  'node/runtime/presence/attachment-lookup.ts putAtMs': absentAgentsMax,
  'node/runtime/messaging/thread-service.ts agentThreads': 2 * absentAgentsMax,
  'node/runtime/messaging/thread-service.ts known': 2 * absentAgentsMax,
};

/** One entry for each machine that has joined, or for the latest ones. Its admission is kept anyway. */
const departedMachines = {
  '@libp2p/gossipsub/dist/src/score/peer-score.js scoreCache': Infinity,
  'node/adapters/gossip-gate.ts neighbours': 1_024,
  'node/adapters/node-id.ts nodesByPeerText': 2_048,
  'node/adapters/node-id.ts peersByNode': 2_048,
  'node/adapters/peers/link-manager.ts left': 256,
  'node/adapters/peers/peer-dialer.ts candidates': 2_048,
  'node/adapters/peers/peer-dialer.ts states': 2_048,
  'node/observability/observability.ts nodeNames': 2_000,
  'node/operator/membership-admin.ts seen': 20_000,
  'protocol/raft/group-finder.ts intents': 128,
  'rows of admissions': Infinity,
  'rows of known-peers': 1_000,
  'rows of seen-nodes': 20_000,
};

/** What users have asked to keep: agents, who can return with their keys, and the knowledge graph with its history. */
const keptRows = ['agents', 'keys', 'session-keys-1', 'mcp/*', 'frame', 'erasable/claim-text-1'];

export const bounds: Record<string, number> = {
  ...nodeCaches,
  ...agentCaches,
  ...pythonCaches,
  ...poolHistory,
  ...sizedCaches,
  ...absentAgents,
  ...departedMachines,
  ...Object.fromEntries(keptRows.map((bucket) => [`rows of ${bucket}`, Infinity])),
};

/** By how much a count may grow, for a reason other than the cycles. */
const variations: readonly (readonly [name: RegExp, growth: number])[] = [
  // The latest seconds of heartbeats and reconnections, and the streams and requests that are open.
  [/^@libp2p\/gossipsub\/.* (msgs|entries|backoff|records|iwantCounts)$|gossip-answers.ts askedAtTick$/, 20],
  [/^main-event\/.* listeners$|^abort signals$/, 8],
  // These appear with their first value. Series whose labels name a peer or an agent are counted apart.
  [/^series (gossipsub|libp2p|ampmesh_nodejs_gc)_/, 13],
  // One for each skill and outcome. A race decides whether a call ends by its deadline or by its cancellation.
  [/^series ampmesh_calls_total$/, 8],
  // One counter for each reason to ignore an input. A `CompactMap` shows its entries only from the ninth.
  [/^node\/runtime\/core\/peer-core.ts ignoredCounts$|^series ampmesh_ignored_inputs$/, 16],
  // A node's timers become visible as a map once it has had more than 32 at a time.
  [/^node\/runtime\/core\/timers.ts named$/, 32],
  // Entries for each day or hour with requests, which stay for two months in memory and for three on disk.
  [/^node\/model-sharing\/ledger.ts totals$|^rows of access-log-1$/, 20],
  // The library refuses a cache without a limit.
  [/^lru-cache\//, Infinity],
  // The headers of one connection's request and response. With N = 1, a leak adds three of those.
  [/^node:internal\/deps\/undici\//, 32],
  // Schemas are built when they are first used.
  [/^zod\//, 200],
  // What is under way. With N = 1, a leak adds three.
  [/./, 2],
];

/** The most that a count may be after 4N life cycles. */
export const findLimit = (name: string, earlier: number): number =>
  bounds[name] ?? earlier + variations.find(([pattern]) => pattern.test(name))![1];
