/**
 * Simulates one hypothesis per epoch. An agent adds it to the knowledge graph, and the others attest it after a
 * thinking delay. It is established when a majority of agents see it as a fact under the space's policy. The only
 * delays are network latency and thinking time.
 */

import { quantileOf } from '../../../analysis/statistics.ts';
import { attestEdit, claimEdit } from '../../../crdt/index.ts';
import type { RandomStream } from '../../../sim/clock/random.ts';
import { SharedMemory } from '../../../sim/light/index.ts';
import type { RunResult, ScenarioModel } from '../../../sim/scenario/model.ts';
import { checkFaults } from '../../../sim/scenario/network-keys.ts';
import { integer, number, required, share } from '../../../sim/scenario/shape.ts';
import { type FewAgents, networkKeys, openWorld } from './few-agents.ts';

type HypothesisScenario = FewAgents & {
  readonly epochs: number;
  readonly thinkMinMs: number;
  readonly thinkMaxMs: number;
  readonly payloadBytesMax: number;
  readonly supportShare: number;
  readonly epochMs: number;
};

/** The author's own support is not counted, so disputes from half of the others are not a majority. */
const majorityDisputes = 0.67;

export const hypothesisModel: ScenarioModel = {
  name: 'hypothesis',
  about: 'hypotheses that become facts when a majority of agents supports them (crdt/graph policy)',
  keys: {
    agents: { ...required(integer(3, 60)), note: 'the number of agents that share the knowledge graph' },
    ...networkKeys,
    epochs: { ...required(integer(1, 1000)), note: 'the number of epochs; each epoch tests one hypothesis' },
    thinkMinMs: required(number(0)),
    thinkMaxMs: {
      ...required(number(0)),
      note: 'the longest thinking time; each delay is drawn uniformly from `thinkMinMs` to this value',
    },
    payloadBytesMax: {
      ...required(integer(0, 16_000)),
      note: 'the largest size of a hypothesis; each size is drawn uniformly from 0 to this value',
    },
    supportShare: {
      ...required(share),
      note: 'the probability that an agent supports a hypothesis; otherwise the agent disputes it',
    },
    epochMs: {
      ...required(number(1)),
      note: 'the time limit of an epoch; a hypothesis that has no majority by then has failed',
    },
  },
  metrics: {
    medianMs: 'median time until a majority sees a hypothesis as a fact (successful epochs), virtual ms',
    p95Ms: '95th percentile of the time until a majority sees a hypothesis as a fact, virtual ms',
    failedEpochs: 'hypotheses that did not reach a majority in time',
    bytesPerEpoch: 'bytes on the wire per epoch',
    packetsPerEpoch: 'packets on the wire per epoch',
  },
  check(settings, fail) {
    checkFaults(settings, fail);
    if (Number(settings.thinkMaxMs) < Number(settings.thinkMinMs)) {
      fail(
        'thinkMaxMs',
        '`thinkMaxMs` is less than `thinkMinMs`',
        'Raise `thinkMaxMs` or lower `thinkMinMs`.',
      );
    }
  },
  run: (settings: HypothesisScenario, seed) => runHypotheses(settings, seed),
};

function runHypotheses(scenario: HypothesisScenario, seed: number): RunResult {
  const { agents, epochs } = scenario;
  const world = openWorld(scenario, seed);
  const random = world.random.split('hypotheses');
  let present = '';
  let seenCount = 0;
  const seen = new Set<number>();
  const memory: SharedMemory = new SharedMemory(world, {
    policy: {
      // Together with the author, who is not counted, this many agents are a majority.
      quorum: { by: 'count', min: Math.floor(agents / 2) },
      disputeShare: majorityDisputes,
      certificate: 'ignored',
    },
    onChange: (agent, changes) => {
      for (const { author, key } of changes) {
        if (key.startsWith('e/') && world.indexOf(author) !== agent) {
          thinkAbout(scenario, memory, agent, `${author}/${key.slice(2)}`, random);
        }
      }
      if (!seen.has(agent) && memory.agents[agent]!.graph.view.nodes.get(present)?.status === 'fact') {
        seen.add(agent);
        seenCount++;
      }
    },
  });
  world.run(2_000);
  const packets = world.packetCount;
  const bytes = world.byteCount;
  const timesMs: number[] = [];
  for (let epoch = 0; epoch < epochs; epoch++) {
    const author = epoch % agents;
    present = `${world.dids[author]}/h${epoch}`;
    seen.clear();
    seenCount = 0;
    const startMs = world.elapsedMs;
    const packetsBefore = world.packetCount;
    claim(scenario, memory, author, epoch, random);
    world.run(scenario.epochMs, () => 2 * seenCount > agents);
    const isMade = 2 * seenCount > agents;
    world.log.note(world.elapsedMs, isMade ? 'fact' : 'failed', { epoch, tookMs: world.elapsedMs - startMs });
    const durationMs = world.elapsedMs - startMs;
    const messageCount = world.packetCount - packetsBefore;
    world.log.tell({
      name: `hypothesis ${epoch}`,
      startMs,
      durationMs,
      messageCount,
      participantCount: agents,
    });
    if (isMade) timesMs.push(world.elapsedMs - startMs);
  }
  const sorted = timesMs.toSorted((a, b) => a - b);
  if (sorted.length === 0) world.censored.push('medianMs', 'p95Ms');
  return world.finish({
    medianMs: sorted.length === 0 ? scenario.epochMs : quantileOf(sorted, 0.5),
    p95Ms: sorted.length === 0 ? scenario.epochMs : quantileOf(sorted, 0.95),
    failedEpochs: epochs - sorted.length,
    bytesPerEpoch: (world.byteCount - bytes) / epochs,
    packetsPerEpoch: (world.packetCount - packets) / epochs,
  });
}

function claim(
  { payloadBytesMax }: HypothesisScenario,
  memory: SharedMemory,
  author: number,
  epoch: number,
  random: RandomStream,
): void {
  const value = 'x'.repeat(random.below(payloadBytesMax + 1));
  const edit = claimEdit(`h${epoch}`, { type: 'hypothesis', text: `hypothesis ${epoch}`, value });
  if (edit.ok) memory.agents[author]!.write([edit.value]);
}

function thinkAbout(
  { thinkMinMs, thinkMaxMs, supportShare }: HypothesisScenario,
  memory: SharedMemory,
  agent: number,
  target: string,
  random: RandomStream,
): void {
  const thinkMs = thinkMinMs + random.unit() * (thinkMaxMs - thinkMinMs);
  const stance = random.unit() < supportShare ? 'support' : 'dispute';
  memory.world.after(agent, thinkMs, () => {
    const edit = attestEdit({ target, stance, confidence: 0.9 });
    if (edit.ok) memory.agents[agent]!.write([edit.value]);
  });
}
