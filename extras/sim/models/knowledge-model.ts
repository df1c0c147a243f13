/**
 * Simulates convergence of the knowledge graph under partitions and crashes, using the production replicas. Agents
 * write throughout the faults. Then writing stops, and the run continues until all replicas are byte-identical.
 */

import { meanOf } from '../../../analysis/statistics.ts';
import { claimEdit } from '../../../crdt/index.ts';
import { RandomStream } from '../../../sim/clock/random.ts';
import { LightWorld, SharedMemory } from '../../../sim/light/index.ts';
import { drawLengthMs } from '../../../sim/network/churn.ts';
import type { RunResult, ScenarioModel, SeriesPoint } from '../../../sim/scenario/model.ts';
import {
  type ChurnSettings,
  checkFaults,
  churnField,
  type FaultEntry,
  faultsField,
  type LinkSettings,
  networkField,
  toFaultRules,
} from '../../../sim/scenario/network-keys.ts';
import { integer, number, required } from '../../../sim/scenario/shape.ts';

type KnowledgeScenario = {
  readonly agents: number;
  readonly network: LinkSettings;
  readonly faults?: readonly FaultEntry[];
  readonly churn?: ChurnSettings;
  readonly claimsPerSecond: number;
  readonly subjects: number;
  readonly writeMs: number;
  readonly timeoutMs: number;
};

/** The sampling interval in virtual ms. */
const lookMs = 1_000;
const checkMs = 100;

export const knowledgeModel: ScenarioModel = {
  name: 'knowledge',
  about: 'a replicated knowledge graph (crdt/replica, crdt/graph) under partitions and crashes',
  keys: {
    agents: {
      ...required(integer(2, 60)),
      note: 'the number of agents; each has its own replica of the knowledge graph',
    },
    network: networkField,
    faults: faultsField,
    churn: { ...churnField, note: 'agents that crash and then restart with their stored data' },
    claimsPerSecond: {
      ...required(number(0.1, 200)),
      note: 'the number of claims that all agents together write per second',
    },
    subjects: {
      ...required(integer(1, 1000)),
      note: 'the number of subjects that claims are about; two claims about the same subject contradict each other',
    },
    writeMs: { ...required(number(1000)), note: 'how long the agents write claims' },
    timeoutMs: {
      ...required(number(100)),
      note: 'how long the replicas may take to converge after the writing ends',
    },
  },
  metrics: {
    convergedMs: 'time to converge after the writing ends (or the time limit), virtual ms',
    isConverged: '1 when the replicas converged within the time limit, else 0',
    lostClaims: 'acknowledged claims that are missing from some replica at the end',
    knownShare: 'share of the existing claims that a replica held, on average during the writing',
    knownShareMin: 'smallest share of the existing claims that any replica held during the writing',
    conflicts: 'contradictions that the graph shows at the end',
    conflictsAgree: '1 when all agents see the same number of contradictions, else 0',
    packetsPerClaim: 'packets per claim, including the packets that synchronize replicas',
    bytesPerClaim: 'bytes on the wire per claim',
  },
  check: checkFaults,
  run: (settings: KnowledgeScenario, seed) => runKnowledge(settings, seed),
};

function runKnowledge(scenario: KnowledgeScenario, seed: number): RunResult {
  const { agents: agentCount, writeMs, timeoutMs } = scenario;
  const random = RandomStream.fromSeed(seed).split('knowledge');
  const world = new LightWorld({
    seed,
    agentCount,
    link: scenario.network,
    faults: toFaultRules(scenario.faults ?? [], agentCount, random.split('faults')),
  });
  const memory = new SharedMemory(world);
  memory.agents.forEach((agent, i) => {
    world.settle(i, { hear: () => undefined, restart: () => agent.start() });
  });
  const acknowledged = scheduleClaims(scenario, world, memory, random.split('claims'));
  if (scenario.churn !== undefined) scheduleCrashes(world, scenario.churn, random.split('churn'), writeMs);
  const series: SeriesPoint[] = [];
  const shares: number[] = [];
  for (let atMs = lookMs; atMs <= writeMs; atMs += lookMs) {
    world.run(lookMs);
    if (acknowledged.size === 0) continue;
    const known = memory.agents.map(({ graph }) => graph.view.nodes.size / acknowledged.size);
    const mean = meanOf(known);
    shares.push(mean);
    series.push(
      { metric: 'known', at: atMs, value: mean },
      { metric: 'knownLeast', at: atMs, value: Math.min(...known) },
    );
  }
  for (let agent = 0; agent < agentCount; agent++) world.restart(agent);
  const stoppedMs = world.elapsedMs;
  const isEqual = () => memory.countEqual() === agentCount;
  let isConverged = isEqual();
  while (!isConverged && world.elapsedMs - stoppedMs < timeoutMs) {
    world.run(checkMs);
    isConverged = isEqual();
  }
  world.log.note(world.elapsedMs, isConverged ? 'converged' : 'not-converged', { claims: acknowledged.size });
  const conflicts = memory.agents.map(({ graph }) => graph.view.conflicts.list().length);
  const lost = [...acknowledged].filter((id) => memory.agents.some(({ graph }) => !graph.view.nodes.has(id)));
  if (!isConverged) world.censored.push('convergedMs');
  return world.finish(
    {
      convergedMs: world.elapsedMs - stoppedMs,
      isConverged: Number(isConverged),
      lostClaims: lost.length,
      knownShare: shares.length === 0 ? 1 : meanOf(shares),
      knownShareMin: Math.min(
        1,
        ...series.filter(({ metric }) => metric === 'knownLeast').map(({ value }) => value),
      ),
      conflicts: conflicts[0]!,
      conflictsAgree: Number(conflicts.every((count) => count === conflicts[0])),
      packetsPerClaim: world.packetCount / acknowledged.size,
      bytesPerClaim: world.byteCount / acknowledged.size,
    },
    series,
    ['known', 'knownLeast'],
  );
}

/** Schedules random claims. Returns a set that fills with the entity ids of acknowledged claims. */
function scheduleClaims(
  scenario: KnowledgeScenario,
  world: LightWorld,
  memory: SharedMemory,
  random: RandomStream,
): ReadonlySet<string> {
  const acknowledged = new Set<string>();
  let number = 0;
  const next = () => {
    world.kernel.schedule(world.nowMs + random.exponential(1000 / scenario.claimsPerSecond), () => {
      if (world.elapsedMs >= scenario.writeMs) return;
      const agent = random.below(scenario.agents);
      const id = `c${number++}`;
      const subject = `s${random.below(scenario.subjects)}`;
      const edit = claimEdit(id, {
        type: 'hypothesis',
        text: `${subject} by ${agent}`,
        subject,
        predicate: 'is',
        value: number,
      });
      if (world.isUp(agent) && edit.ok) {
        memory.agents[agent]!.write([edit.value]);
        const entity = `${world.dids[agent]}/${id}`;
        if (memory.agents[agent]!.graph.view.nodes.has(entity)) acknowledged.add(entity);
      }
      next();
    });
  };
  next();
  return acknowledged;
}

function scheduleCrashes(world: LightWorld, churn: ChurnSettings, random: RandomStream, endMs: number): void {
  const leavers = random
    .shuffle(world.dids.map((_, i) => i))
    .slice(0, Math.round(churn.share * world.dids.length));
  for (const agent of leavers) {
    const own = random.split(agent);
    const next = () => {
      const downMs = world.nowMs + drawLengthMs(churn.session, own);
      world.kernel.schedule(downMs, () => {
        if (world.elapsedMs >= endMs) return;
        world.crash(agent);
        world.kernel.schedule(downMs + drawLengthMs(churn.absence, own), () => {
          world.restart(agent);
          next();
        });
      });
    };
    next();
  }
}
