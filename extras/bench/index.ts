/**
 * Every benchmark by name: loaded when asked for, so that one that needs much does not slow down the others.
 *
 *     const report = await benches.teams.run({});
 */
import type { BenchReport } from './report.ts';

/** `tiny` only shows that a benchmark runs. */
export const benchSizes = ['tiny', 'normal', 'large'] as const;
export type BenchSize = (typeof benchSizes)[number];

/** The flags of `ampmesh bench`. Each benchmark reads those that apply to it. */
export interface BenchFlags {
  /** @default 'normal' */
  readonly size?: BenchSize | undefined;
  /** A folder with labelled data, for `discovery`, `masking` and `recorded`, or with the rivals of `batches` and `llm-calls`. */
  readonly data?: string | undefined;
  /** Example requests for `discovery`: a file, or `examples.jsonl` in the data folder. */
  readonly examples?: string | true | undefined;
  /** The folder of another release to compare with, for `teams` and `llm-calls`. */
  readonly release?: string | undefined;
  /** A file for the SVG plot of `pool`, which shows its first part. */
  readonly plot?: string | undefined;
  /** The parts of `llm-calls`, `operations`, `pool`, `recorded` or `stepped` to run, separated by commas. */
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
      (await import('./batches/batches.ts')).runBatchesBench({
        ...flags,
        ...ifTiny(flags, { roundCount: 1, roundSize: 10 }),
      }),
  },
  pool: {
    about: 'tokens a second of simulated GPUs under a batch with no option, against a central router',
    run: async (flags) =>
      (await import('./pool/pool.ts')).runPoolBench({ ...flags, ...ifTiny(flags, { part: 'agents' }) }),
  },
  'llm-calls': {
    about: 'CPU time of a warm call to a shared model, against another release, LiteLLM and sglang-router',
    run: async (flags) => (await import('./llm-calls/llm-calls.ts')).runLlmCallsBench(flags),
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
  discovery: {
    about: 'quality of semantic agent search, against BM25',
    run: async ({ data, progress, examples }) =>
      (await import('./discovery/discovery-layers.ts')).runLayersBench(data, progress, examples),
  },
  'discovery-dht': {
    about: 'DHT discovery in meshes of growing size, with malicious peers',
    run: async (flags) => (await import('./discovery/discovery-dht.ts')).runDhtBench(ifTiny(flags, tinyDht)),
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
  stepped: {
    about: 'the stepped mode of the simulator, against Mesa',
    run: async (flags) => (await import('./stepped.ts')).runSteppedBench(flags),
  },
};
