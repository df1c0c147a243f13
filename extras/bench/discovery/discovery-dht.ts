/** The DHT index at scale on a virtual network, judged by exhaustive search. */

import { createBuiltinVectors } from '../../../discovery/builtin-vectors.ts';
import { createConceptKeys } from '../../../discovery/dht/concept-codebook.ts';
import { type DhtSettings, dhtDefaults } from '../../../discovery/dht/dht-settings.ts';
import { openWordVectors } from '../../../node/adapters/embedders/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { createRandom } from '../../../sim/clock/random.ts';
import { askMany } from '../../../sim/discovery/ask-many.ts';
import { makeCapabilityText, makeQuestion, tasks } from '../../../sim/discovery/capability-texts.ts';
import {
  DhtSimulation,
  type DhtSimulationInit,
  type QueryResult,
} from '../../../sim/discovery/dht-simulation.ts';
import { atLeast, atMost, type BenchGoal, type BenchReport, describeMachine } from '../report.ts';
import { embedByModel } from './model-vectors.ts';

export interface DhtBenchOptions {
  /** Sizes of the mesh, the largest last: the goals are taken there. */
  readonly nodeCounts?: readonly number[];
  readonly agentsPerNode?: number;
  readonly queryCount?: number;
  readonly attackerShare?: number;
  readonly replacedPerMinute?: number;
  /** Virtual time before the first query. */
  readonly warmUpMs?: number;
  readonly settings?: Partial<DhtSettings>;
  readonly seed?: number;
  /** Seed of the texts that are embedded before the run. */
  readonly textSeed?: number;
  /** The embedding layer that nodes use in addition to the lexicon: word vectors or the embedding model. */
  readonly layers?: 'words' | 'model';
  readonly progress?: ((line: string) => void) | undefined;
}

export async function runDhtBench(options: DhtBenchOptions = {}): Promise<BenchReport> {
  const { nodeCounts = [100, 200, 500, 1_000] } = options;
  const figures: Record<string, number> = {};
  const texts =
    options.layers === 'model'
      ? await embedTexts(nodeCounts.at(-1)!, options)
      : { makeText: makeCapabilityText };
  const runs = nodeCounts.map((nodeCount) => ({ nodeCount, run: simulate(nodeCount, options, texts) }));
  for (const { nodeCount, run } of runs) {
    for (const [name, value] of Object.entries(run)) figures[`n${nodeCount}.${name}`] = value;
  }
  const { nodeCount, run: largest } = runs.at(-1)!;
  const first = runs[0]!;
  if (runs.length > 1) {
    // Messages grow like log n when this is about 1, like n when it is far above.
    const growth = largest['messages.mean']! / first.run['messages.mean']!;
    figures.messageGrowth = growth;
    figures.messageGrowthOverLog = growth / (Math.log(nodeCount) / Math.log(first.nodeCount));
  }
  const goals: BenchGoal[] = [
    atLeast('recall at 5', largest.recall!, 0.9),
    atMost('messages per query, worst', largest['messages.max']!, 200),
    atMost('bytes per query, worst', largest['bytes.max']!, 128 * 1024),
    atMost('fullest holder over mean', largest['holder.ratio']!, 5),
  ];
  return { bench: 'discovery-dht', machine: describeMachine(), figures, goals };
}

type Texts = Pick<DhtSimulationInit, 'makeText' | 'sentences'>;

/**
 * Embeds one text per agent before the run, because the model cannot run in virtual time. New agents reuse the texts.
 */
async function embedTexts(
  nodeCount: number,
  { agentsPerNode = 5, textSeed = 1, progress }: DhtBenchOptions,
): Promise<Texts> {
  const random = createRandom(textSeed);
  const texts = Array.from({ length: nodeCount * agentsPerNode }, () => makeCapabilityText(random));
  const questions = tasks.flatMap(({ task }) => [`who ${task[0]}?`, task[1]]);
  const sentences = await embedByModel([...texts, ...questions], progress);
  if (sentences === undefined) {
    throw new AmpError('AMP-1690', 'The sentence model is not installed, or AMPMESH_EMBEDDER rules it out.');
  }
  let count = 0;
  return { sentences, makeText: () => texts[count++ % texts.length]! };
}

function simulate(nodeCount: number, options: DhtBenchOptions, texts: Texts): Record<string, number> {
  const {
    agentsPerNode = 5,
    queryCount = 150,
    attackerShare = 0.1,
    replacedPerMinute = 0.1,
    seed = 1,
  } = options;
  const random = createRandom(seed * 7_919 + nodeCount);
  const vectors = options.layers === undefined ? createBuiltinVectors() : openWordVectors(undefined, 10_000);
  const settings = { ...dhtDefaults, ...options.settings };
  const buckets = createConceptKeys(vectors, settings.copyCount);
  const simulation = new DhtSimulation({
    nodeCount,
    agentsPerNode,
    attackerShare,
    replacedPerMinute,
    vectors,
    buckets,
    settings,
    ...texts,
    random,
  });
  simulation.run(options.warmUpMs ?? 90_000);
  const before = { ...simulation.background };
  const startMs = simulation.nowMs;
  const { results, worstHolderRatio } = askMany(simulation, {
    queryCount,
    makeQuestion: () => makeQuestion(random),
  });
  const seconds = (simulation.nowMs - startMs) / 1_000;
  const mean = (pick: (result: QueryResult) => number) => {
    return results.reduce((sum, result) => sum + pick(result), 0) / results.length;
  };
  const max = (pick: (result: QueryResult) => number) => Math.max(...results.map(pick));
  return {
    recall: mean((result) => result.recall),
    'messages.mean': mean((result) => result.messageCount),
    'messages.max': max((result) => result.messageCount),
    'bytes.mean': mean((result) => result.byteCount),
    'bytes.max': max((result) => result.byteCount),
    'records.mean': mean((result) => result.recordCount),
    'refused.mean': mean((result) => result.refusedCount),
    'durationMs.mean': mean((result) => result.durationMs),
    deadShare: mean((result) => result.deadCount) / 5,
    'holder.ratio': worstHolderRatio,
    'holder.mean': simulation.holderLoad().mean,
    'background.messagesPerNodeSecond':
      (simulation.background.messageCount - before.messageCount) / nodeCount / seconds,
  };
}
