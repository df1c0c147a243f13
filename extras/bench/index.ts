/**
 * Every benchmark by name: loaded when asked for, so that one that needs much does not slow down the others.
 *
 *     const report = await benches.calls.run({});
 */
import type { BenchReport } from './report.ts';

/** `tiny` only shows that a benchmark runs. `large` adds the slow cases of `queue` and `memory`. */
export const benchSizes = ['tiny', 'normal', 'large'] as const;
export type BenchSize = (typeof benchSizes)[number];

/** The flags of `ampmesh bench`. Each benchmark reads those that apply to it. */
export interface BenchFlags {
  /** @default 'normal' */
  readonly size?: BenchSize | undefined;
  /** A folder with labelled data, for `discovery` and `documents`. */
  readonly data?: string | undefined;
  /** Example requests for `discovery`: a file, or `examples.jsonl` in the data folder. */
  readonly examples?: string | true | undefined;
  /** An agent file whose LLM answers the questions, for `documents`. */
  readonly agent?: string | undefined;
  /** The folder of another release to compare with, for `calls`, `footprint` and `links`. */
  readonly release?: string | undefined;
  /** The parts of `links`, `recorded` or `stepped` to run, separated by commas. */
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
  calls: {
    about:
      'CPU time, latency and rate of calls across two nodes, against another release, AutoGen, NATS and libp2p',
    run: async (flags) =>
      (await import('./calls/calls.ts')).runCallsBench({
        ...flags,
        ...ifTiny(flags, { roundCount: 1, roundSize: 10 }),
      }),
  },
  teams: {
    about:
      'CPU time and bytes of a vote and a coalition on four nodes, against plain calls and another release',
    run: async (flags) =>
      (await import('./teams.ts')).runTeamsBench({
        ...flags,
        ...ifTiny(flags, { roundCount: 1, roundSize: 2, settleMs: 0 }),
      }),
  },
  operations: {
    about:
      'CPU time of each main operation through TypeScript, Python, the thin socket and HTTP, against NATS',
    run: async (flags) => (await import('./operations/operations.ts')).runOperationsBench(flags),
  },
  batches: {
    about: 'CPU time, stored bytes and memory for each input of a batch, against a plain queue and Temporal',
    run: async (flags) =>
      (await import('./calls/batches.ts')).runBatchesBench({
        ...flags,
        ...ifTiny(flags, { roundCount: 1, roundSize: 10 }),
      }),
  },
  queries: {
    about:
      'CPU time and memory of a percentile by route over a large access log, against DuckDB on the raw file',
    run: async (flags) =>
      (await import('./sources/queries.ts')).runQueriesBench(
        ifTiny(flags, { megabytes: 1, growth: 2, roundCount: 1 }),
      ),
  },
  masking: {
    about: 'CPU time of masking credentials in logs, or the lines of a folder that are masked (--data)',
    run: async (flags) =>
      (await import('./sources/masking.ts')).runMaskingBench({
        data: flags.data,
        ...ifTiny(flags, { megabytes: 1 }),
      }),
  },
  links: {
    about:
      'calls and files on a slow line, against HTTP and another release; with --part, idle traffic and 1,000 simulated nodes',
    run: async (flags) => (await import('./links/index.ts')).runLinksBench(flags),
  },
  footprint: {
    about: 'memory and CPU time of a host with 20 logs, against another release and node-exporter',
    run: async (flags) =>
      (await import('./hosts/footprint.ts')).runFootprintBench({
        ...flags,
        ...ifTiny(flags, { logCount: 2, settleMs: 15_000 }),
      }),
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
  citations: {
    about: 'planted faults that the check of an answer finds, and correct answers that it warns of',
    run: async (flags) =>
      (await import('./documents/citations.ts')).runCitationsBench(flags.data, flags.progress),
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
  stepped: {
    about: 'the stepped mode of the simulator, against Mesa',
    run: async (flags) => (await import('./stepped.ts')).runSteppedBench(flags),
  },
};
