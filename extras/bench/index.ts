/**
 * Every benchmark by name: loaded when asked for, so that one that needs much does not slow down the others.
 *
 *     const report = await benches.ws.run({});
 */
import type { BenchReport } from './report.ts';

/** `tiny` only shows that a benchmark runs. `large` adds the slow cases of `sim` and `swarm`. */
export const benchSizes = ['tiny', 'normal', 'large'] as const;
export type BenchSize = (typeof benchSizes)[number];

/** The flags of `ampmesh bench`. Each benchmark reads those that apply to it. */
export interface BenchFlags {
  /** @default 'normal' */
  readonly size?: BenchSize | undefined;
  /** A folder with labelled data, for `discovery` and `documents`, or with documents for `reading`. */
  readonly data?: string | undefined;
  /** Example requests for `discovery`: a file, or `examples.jsonl` in the data folder. */
  readonly examples?: string | true | undefined;
  /** An agent file whose LLM answers the questions, for `documents`. */
  readonly agent?: string | undefined;
  /** The folder of another release to compare with, for `ask`, `calls` and `links`. */
  readonly release?: string | undefined;
  /** The parts of `links`, `recorded` or `swarm-search` to run, separated by commas. */
  readonly part?: string | undefined;
  /** One line of progress for people. */
  readonly progress?: ((line: string) => void) | undefined;
}

export interface Bench {
  readonly about: string;
  run(flags: BenchFlags): Promise<BenchReport>;
}

const tinyDht = { nodeCounts: [20], agentsPerNode: 2, queryCount: 5 };

function ifTiny<Options>({ size }: BenchFlags, options: Options): Partial<Options> {
  return size === 'tiny' ? options : {};
}

export const benches: Readonly<Record<string, Bench>> = {
  ask: {
    about:
      'CPU time, messages and latency of a lookup on three nodes with an instant mock LLM, against another release',
    run: async (flags) =>
      (await import('./ask.ts')).runAskBench({
        ...flags,
        ...ifTiny(flags, { roundCount: 1, roundSize: 2, warmUpCount: 1 }),
      }),
  },
  precision: {
    about:
      'recall, precision and CPU time of answers without an LLM beside unrelated sources (--data), against another release',
    run: async (flags) => (await import('./precision/index.ts')).runPrecisionBench(flags),
  },
  assistants: {
    about:
      "recall and hints on duplicate bug reports, and the CPU time of an assistant's hook against an empty process",
    run: async (flags) => (await import('./assistants/assistants.ts')).runAssistantsBench(flags),
  },
  calls: {
    about:
      'CPU time, latency and rate of calls across two nodes, against another release, AutoGen, NATS and libp2p',
    run: async (flags) =>
      (await import('./calls/calls.ts')).runCallsBench({
        ...flags,
        ...ifTiny(flags, { roundCount: 1, roundSize: 10 }),
      }),
  },
  batches: {
    about: 'CPU time, stored bytes and memory for each input of a batch, against a plain queue and Temporal',
    run: async (flags) =>
      (await import('./calls/batches.ts')).runBatchesBench({
        ...flags,
        ...ifTiny(flags, { roundCount: 1, roundSize: 10 }),
      }),
  },
  logs: {
    about: 'CPU time and memory of a lookup of twenty identifiers in a large log, against ripgrep',
    run: async (flags) =>
      (await import('./sources/logs.ts')).runLogsBench(
        ifTiny(flags, { megabytes: 4, growth: 2, roundCount: 1 }),
      ),
  },
  queries: {
    about:
      'CPU time and memory of a percentile by route over a large access log, against DuckDB on the raw file',
    run: async (flags) =>
      (await import('./sources/queries.ts')).runQueriesBench(
        ifTiny(flags, { megabytes: 1, growth: 2, roundCount: 1 }),
      ),
  },
  following: {
    about: "CPU time of a follower's poll over 20,000 logs, against a stat of each",
    run: async (flags) =>
      (await import('./sources/following.ts')).runFollowingBench({ ...ifTiny(flags, { logCount: 50 }) }),
  },
  masking: {
    about: 'CPU time of masking credentials in logs, or the lines of a folder that are masked (--data)',
    run: async (flags) =>
      (await import('./sources/masking.ts')).runMaskingBench({
        data: flags.data,
        ...ifTiny(flags, { megabytes: 1 }),
      }),
  },
  incidents: {
    about:
      'how often the changes that sources report rank the faulty service first, on public incidents (--data), against grep',
    run: async (flags) => (await import('./sources/incidents.ts')).runIncidentsBench(flags),
  },
  history: {
    about: 'start-up, memory and CPU time per question after 50,000 questions, against the same after 500',
    run: async (flags) =>
      (await import('./history.ts')).runHistoryBench({
        ...flags,
        ...ifTiny(flags, { askedCount: 4, factor: 3, measuredCount: 1, roundCount: 1, settleMs: 0 }),
      }),
  },
  links: {
    about:
      'calls and files on a slow line, against HTTP and another release; with --part, idle traffic and 1,000 simulated nodes',
    run: async (flags) => (await import('./links/index.ts')).runLinksBench(flags),
  },
  crowd: {
    about:
      'a broadcast, a coalition, a vote and traces among 1,000 agents on three nodes, against 100 agents and NATS',
    run: async (flags) => (await import('./crowd/index.ts')).runCrowdBench(flags),
  },
  start: {
    about: "CPU time of a node's start, against bare libp2p, and of --help and --version",
    run: async (flags) => (await import('./start.ts')).runStartBench(flags),
  },
  footprint: {
    about: 'memory and CPU time of a host with 20 logs, against another release and node-exporter',
    run: async (flags) =>
      (await import('./hosts/footprint.ts')).runFootprintBench({
        ...flags,
        ...ifTiny(flags, { logCount: 2, settleMs: 15_000 }),
      }),
  },
  fleet: {
    about: 'a count over the logs of 20 sshd hosts in network namespaces, against clush with grep',
    run: async (flags) =>
      (await import('./hosts/fleet.ts')).runFleetBench({
        ...flags,
        ...ifTiny(flags, { hostCount: 2, logBytes: 1e6, roundCount: 1, settleMs: 0 }),
      }),
  },
  models: {
    about: 'overhead of a shared model against direct calls and LiteLLM, and scheduling over three servers',
    run: async (flags) => (await import('./sharing/models.ts')).runModelsBench(flags),
  },
  openai: {
    about: 'questions per second at /v1 with 32 clients, against another release and a LangGraph server',
    run: async (flags) =>
      (await import('./openai.ts')).runOpenAiBench({
        ...flags,
        ...ifTiny(flags, { roundCount: 1, roundSize: 4 }),
      }),
  },
  tools: {
    about: 'how often a search finds the right shared tool',
    run: async (flags) => (await import('./sharing/tools.ts')).runToolsBench(flags),
  },
  ws: {
    about: 'messages per second between two agents of one node, against a bare signing relay',
    run: async (flags) =>
      (await import('./ws.ts')).runWsBench(ifTiny(flags, { pairCount: 1, messageCount: 300 })),
  },
  gossip: {
    about: 'verified envelopes per second over 50 nodes, batched against unbatched',
    run: async (flags) =>
      (await import('./gossip.ts')).runGossipBench(
        ifTiny(flags, { nodeCount: 10, publisherCount: 2, pairCount: 1, lightCount: 2 }),
      ),
  },
  tasks: {
    about: 'ten agents, three nodes, a thousand tasks: rate, latency, memory',
    run: async (flags) =>
      (await import('./tasks.ts')).runTasksBench(
        ifTiny(flags, { agentCount: 3, tasksPerAgent: 10, nodeCount: 2 }),
      ),
  },
  queue: {
    about:
      'a queue on one node against BullMQ, and on NATS against a plain work queue; scaling to four nodes',
    run: async (flags) =>
      (await import('./queue.ts')).runQueueBench({
        progress: flags.progress,
        ...ifTiny(flags, { taskShare: 0.01, roundCount: 1 }),
        ...(flags.size === 'large' && { backlogCount: 5_000_000 }),
      }),
  },
  board: {
    about: 'latency of claiming a task on a board of 10,000, against a plain queue',
    run: async (flags) =>
      (await import('./board.ts')).runBoardBench(ifTiny(flags, { taskCount: 100, claimCount: 3 })),
  },
  discovery: {
    about: 'quality of semantic agent search, against BM25',
    run: async ({ data, progress, examples }) =>
      (await import('./discovery/discovery-layers.ts')).runLayersBench(data, progress, examples),
  },
  documents: {
    about: 'federated search over eight owners on three nodes, against one central index',
    run: async (flags) =>
      flags.data !== undefined && flags.agent !== undefined
        ? (await import('./documents/answers.ts')).runAnswersBench(flags.data, flags.agent, flags.progress)
        : (await import('./documents/federated-search.ts')).runDocumentsBench({
            ...flags,
            ...ifTiny(flags, { questionCount: 8 }),
          }),
  },
  reading: {
    about: 'the text of the files in --data, against pdftotext, LibreOffice and Python',
    run: async (flags) =>
      (await import('./documents/reading.ts')).runReadingBench(flags.data, flags.progress),
  },
  citations: {
    about: 'planted faults that the check of an answer finds, and correct answers that it warns of',
    run: async (flags) =>
      (await import('./documents/citations.ts')).runCitationsBench(flags.data, flags.progress),
  },
  'table-query': {
    about: 'a sum over 1,000,000 rows, against a plain loop',
    run: async (flags) =>
      (await import('./documents/table-query.ts')).runTableQueryBench(ifTiny(flags, { rowCount: 1_000 })),
  },
  'documents-reports': {
    about: 'indexing time and page recall on 20 quarterly reports, against BM25 and another release',
    run: async (flags) => (await import('./documents/reports.ts')).runReportsBench(flags),
  },
  'documents-scale': {
    about: 'one owner with 100,000 passages: latency, memory, summary size, indexing rate',
    run: async (flags) =>
      (await import('./documents/large-owner.ts')).runLargeOwnerBench(
        ifTiny(flags, { passageCount: 300, embeddedCount: 20 }),
      ),
  },
  'discovery-index': {
    about: 'a query over 10,000 agents, against a plain scan',
    run: async (flags) =>
      (await import('./discovery/discovery-index.ts')).runDiscoveryIndexBench(
        ifTiny(flags, { agentCount: 300, pairCount: 3 }),
      ),
  },
  'discovery-dht': {
    about: 'DHT discovery in meshes of growing size, with malicious peers',
    run: async (flags) => (await import('./discovery/discovery-dht.ts')).runDhtBench(ifTiny(flags, tinyDht)),
  },
  'discovery-words': {
    about: 'DHT discovery with the built-in embedder',
    run: async (flags) =>
      (await import('./discovery/discovery-dht.ts')).runDhtBench({
        layers: 'words',
        ...ifTiny(flags, tinyDht),
      }),
  },
  'discovery-model': {
    about: 'DHT discovery with the embedding model on each of 200 nodes',
    run: async (flags) =>
      (await import('./discovery/discovery-dht.ts')).runDhtBench({
        layers: 'model',
        // Nothing was chosen on these.
        seed: 101,
        textSeed: 101,
        nodeCounts: [200],
        progress: flags.progress,
        ...ifTiny(flags, tinyDht),
      }),
  },
  reputation: {
    about: 'agent selection by reputation, with malicious peers, drift and renaming',
    run: async (flags) =>
      (await import('./reputation.ts')).runReputationBench(ifTiny(flags, { runCount: 1, roundCount: 4 })),
  },
  graph: {
    about: 'the shared knowledge graph: merging, views and answers',
    run: async (flags) =>
      (await import('./graph/graph.ts')).runGraphBench(
        ifTiny(flags, { claimCount: 500, pairCount: 1, largeCount: 1_000, authorCount: 100 }),
      ),
  },
  memory: {
    about:
      'start, memory and queries with 100,000 claims, or a million with --size large; with --data, recall against shared folders',
    run: async ({ data, size = 'normal', progress }) =>
      data === undefined
        ? (await import('./graph/large-graphs.ts')).runLargeGraphsBench({
            progress,
            counts: { tiny: [50, 100], normal: [10_000, 100_000], large: [10_000, 100_000, 1_000_000] }[size],
            ...ifTiny({ size }, { roundCount: 1 }),
          })
        : (await import('./graph/claim-recall.ts')).runRecallBench(data, progress),
  },
  beliefs: {
    about: 'the cost of graph.get after 100,000 updates, and with 10,000 standing claims',
    run: async (flags) =>
      (await import('./graph/beliefs.ts')).runBeliefsBench(
        ifTiny(flags, { updateCount: 100, standingCount: 100 }),
      ),
  },
  checks: {
    about: 'how often a checked pool of recorded LLMs is right, and at what cost, against its best member',
    run: async (flags) =>
      (await import('./checks/checked-pool.ts')).runChecksBench({
        ...ifTiny(flags, { poolCount: 1, problemCount: 10 }),
        progress: flags.progress,
      }),
  },
  learning: {
    about: 'what a mesh learns from its outcomes',
    run: async (flags) => (await import('./learning.ts')).runLearningBench(ifTiny(flags, { worldCount: 3 })),
  },
  experience: {
    about: 'whether ask learns to choose better agents: 200 jobs in a virtual week',
    run: async (flags) =>
      (await import('./experience.ts')).runExperienceBench(ifTiny(flags, { seedCount: 3, peerSeedCount: 1 })),
  },
  replay: {
    about: 'votes and ampmesh:auto on the public recordings in --data, without jobs',
    run: async (flags) => (await import('./recorded/replay.ts')).runReplayBench(flags),
  },
  recorded: {
    about: 'selection and votes on the recorded replies of real LLMs in --data, against the best member',
    run: async (flags) => (await import('./recorded/recorded.ts')).runRecordedBench(flags),
  },
  consensus: {
    about: 'BFT decisions per second, against the cost of their signatures alone',
    run: async (flags) =>
      (await import('./consensus.ts')).runConsensusBench(
        ifTiny(flags, { sizes: [4], pairCount: 1, halfMs: 20 }),
      ),
  },
  swarm: {
    about: 'the light mode of the simulator, against Mesa and the full mode',
    run: async (flags) => (await import('./swarm.ts')).runSwarmBench(flags),
  },
  'swarm-search': {
    about: 'swarm search on real nodes, against isolated workers and one long run, and its cost per attempt',
    run: async (flags) => (await import('./swarm-search/index.ts')).runSwarmSearchBench(flags),
  },
  stepped: {
    about: 'the stepped mode of the simulator, against Mesa',
    run: async (flags) => (await import('./stepped.ts')).runSteppedBench(flags),
  },
  sim: {
    about: 'simulated events per second, against SimPy',
    run: async (flags) =>
      (await import('./sim.ts')).runSimBench({
        progress: flags.progress,
        fullPeers: { isLong: flags.size === 'large' },
        ...ifTiny(flags, {
          populationPeers: 1_000,
          floodPeers: 1_000,
          pairs: 1,
          fullPeers: { peerCounts: [10], directoryPeerCounts: [10], virtualSeconds: 2, faultyPeers: 10 },
        }),
      }),
  },
};
