/**
 * Simulates semantic search through the production DHT index, with churn and malicious nodes. It measures recall
 * against exhaustive search, and the cost of a query.
 */

import { meanOf } from '../../../analysis/statistics.ts';
import { createBuiltinVectors } from '../../../discovery/builtin-vectors.ts';
import { createCodebookKeys } from '../../../discovery/dht/bucket-keys.ts';
import { createConceptCodebook } from '../../../discovery/dht/concept-codebook.ts';
import { dhtDefaults } from '../../../discovery/dht/dht-settings.ts';
import { RandomStream } from '../../../sim/clock/random.ts';
import { askMany } from '../../../sim/discovery/ask-many.ts';
import { makeCapabilityText, makeQuestion } from '../../../sim/discovery/capability-texts.ts';
import { DhtSimulation, type QueryResult } from '../../../sim/discovery/dht-simulation.ts';
import type { RunEvent, RunResult, ScenarioModel } from '../../../sim/scenario/model.ts';
import { integer, number, optional, required, share } from '../../../sim/scenario/shape.ts';

type DiscoveryScenario = {
  readonly nodes: number;
  readonly agentsPerNode: number;
  readonly queries: number;
  readonly index: 'dht';
  readonly churnShare: number;
  readonly maliciousShare: number;
  readonly warmUpMs?: number;
};

/** Virtual ms before the first query. By then every record has been stored and republished once. */
const defaultWarmUpMs = 90_000;
/**
 * Minimum expected number of honest nodes. Each node is malicious at random, so the probability of none is about 10⁻⁸.
 */
const honestMin = 20;

export const discoveryModel: ScenarioModel = {
  name: 'discovery',
  about:
    'queries to the real DHT index, with encoded messages, 20 to 80 ms of latency, churn and malicious peers',
  keys: {
    nodes: { ...required(integer(2, 5_000)), note: 'the number of nodes that run at any time' },
    agentsPerNode: {
      ...required(integer(1, 50)),
      note: 'the number of agents on each node; each agent announces one capability',
    },
    queries: {
      ...required(integer(1, 10_000)),
      note: 'the number of queries; random honest nodes send them one after another',
    },
    index: required({ type: 'text', oneOf: ['dht'] }),
    churnShare: {
      ...required(share),
      note: 'the share of nodes that are replaced per minute; they leave without notice',
    },
    maliciousShare: {
      ...required(share),
      note: 'the share of malicious nodes: a third stay silent, a third forge records, and a third withhold records; all of them route correctly',
    },
    warmUpMs: { ...optional(number(0)), note: 'the time before the first query (default: 90,000)' },
  },
  metrics: {
    recallAt5: 'share of the five best matches found, among agents online for at least 10 s, 0 to 1',
    failed: 'share of queries that found none of the five best matches, 0 to 1',
    messages: 'mean messages per query',
    messagesMax: 'messages of the most expensive query',
    bytes: 'mean bytes per query',
    bytesMax: 'bytes of the most expensive query',
    durationMs: 'mean query time, virtual ms',
    deadShare: 'share of the five results that name a stopped agent, 0 to 1',
    refused: 'mean number of forged records rejected per query',
    holderRatio: 'records on the fullest node ÷ mean records per node',
  },
  check(values, fail) {
    if (Math.round(Number(values.nodes) * (1 - Number(values.maliciousShare))) < honestMin) {
      fail('maliciousShare', `fewer than ${honestMin} nodes would be honest`, 'Write a lower share.');
    }
  },
  run: (settings: DiscoveryScenario, seed) => runDiscovery(settings, seed),
};

function runDiscovery(scenario: DiscoveryScenario, seed: number): RunResult {
  const random = RandomStream.fromSeed(seed).split('discovery');
  const world = random.split('world');
  const questions = random.split('questions');
  const vectors = createBuiltinVectors();
  const simulation = new DhtSimulation({
    nodeCount: scenario.nodes,
    agentsPerNode: scenario.agentsPerNode,
    attackerShare: scenario.maliciousShare,
    replacedPerMinute: scenario.churnShare,
    vectors,
    buckets: createCodebookKeys(createConceptCodebook(vectors), dhtDefaults.copyCount),
    makeText: makeCapabilityText,
    random: () => world.unit(),
  });
  const startMs = simulation.nowMs;
  simulation.run(scenario.warmUpMs ?? defaultWarmUpMs);
  const { results, worstHolderRatio } = askMany(simulation, {
    queryCount: scenario.queries,
    makeQuestion: () => makeQuestion(() => questions.unit()),
  });
  for (const result of results) {
    simulation.digest.add(result.messageCount, result.byteCount, Math.round(1_000 * result.recall));
  }
  return {
    metrics: { ...measure(results), holderRatio: worstHolderRatio },
    digest: simulation.digest.toString(),
    eventCount: simulation.eventCount,
    events: results.map((result) => describeQuery(result, startMs)),
  };
}

function measure(results: readonly QueryResult[]): Record<string, number> {
  const mean = (pick: (result: QueryResult) => number) => meanOf(results.map(pick));
  const max = (pick: (result: QueryResult) => number) => Math.max(...results.map(pick));
  return {
    recallAt5: mean((result) => result.recall),
    failed: mean((result) => (result.recall === 0 ? 1 : 0)),
    messages: mean((result) => result.messageCount),
    messagesMax: max((result) => result.messageCount),
    bytes: mean((result) => result.byteCount),
    bytesMax: max((result) => result.byteCount),
    durationMs: mean((result) => result.durationMs),
    deadShare: mean((result) => result.deadCount / 5),
    refused: mean((result) => result.refusedCount),
  };
}

function describeQuery(result: QueryResult, startMs: number): RunEvent {
  return {
    atMs: result.askedAtMs - startMs,
    what: 'query',
    recall: result.recall,
    messages: result.messageCount,
    bytes: result.byteCount,
    durationMs: result.durationMs,
    refused: result.refusedCount,
  };
}
