/** Runs a `peers` scenario in the light mode, with the same link delays and agent random numbers as the full mode. */
import type { BehaviourProgram } from '../behaviour/index.ts';
import { forbidAmbient } from '../check/tripwire.ts';
import { RandomStream } from '../clock/random.ts';
import { LightMesh } from '../light/light-mesh.ts';
import type { RunResult } from '../scenario/model.ts';
import { toFaultRules } from '../scenario/network-keys.ts';
import { type OnStep, OwnCode } from './own-code.ts';
import { linkPeers } from './peer-world.ts';
import type { PeersScenario } from './peers-scenario.ts';
import { type PhasesInit, runPhases, scheduleChurn } from './phases.ts';
import { createSharedVectors } from './shared-vectors.ts';
import { lastJoinMs } from './workload.ts';

export interface LightRunInit {
  readonly onStep?: OnStep;
  /** Creates an observer of the run. Called before the first agent joins. */
  readonly follow?: (mesh: LightMesh, own: OwnCode) => PhasesInit['look'];
  /** Called at the end of each phase, so that benchmarks can time the phases. */
  readonly onPhaseOver?: (phase: keyof PeersScenario['phases']) => void;
}

/** @throws AmpError AMP-1905 if the code used a real clock or random generator; AMP-1907 if it threw */
export function runLight(
  scenario: PeersScenario,
  seed: number,
  program: BehaviourProgram,
  init: LightRunInit = {},
): RunResult {
  return forbidAmbient(() => {
    const own = new OwnCode(scenario, seed, program, init.onStep);
    const result = runInside(scenario, seed, own, init);
    own.release();
    return result;
  });
}

function runInside(scenario: PeersScenario, seed: number, own: OwnCode, init: LightRunInit): RunResult {
  const { peers, phases, network, churn, faults = [] } = scenario;
  const { figures } = own;
  const { behaviour, settings, neighbours, thinker } = own.describeAgents();
  const random = RandomStream.fromSeed(seed);
  const mesh = new LightMesh({
    seed,
    agentCount: peers,
    link: linkPeers(seed, network, peers),
    faults: toFaultRules(faults, peers, random.split('scenario', 'faults')),
    isLossless: !network.lossShare && faults.length === 0 && !churn?.share,
    hasUplinks: network.uplinkBytesPerSecond !== undefined,
    readMs: Math.ceil(scenario.readMs ?? 1),
    neighbours,
    thinker,
    openVectors: createSharedVectors,
    figures,
    onRefused: (agent, error) => figures.refuse(agent.name, error),
  });
  const { world, totals } = mesh;
  const { kernel } = world;
  const startMs = kernel.nowMs();
  const look = init.follow?.(mesh, own);
  own.makeEnvironment(kernel, () => false);
  const streams = random.split('peers', 'agent');
  for (let index = 0; index < peers; index++) {
    kernel.runUntil(startMs + Math.ceil((index * phases.bootMs) / peers));
    mesh.join(behaviour!(index, peers, settings[index]), streams.split(index));
  }
  kernel.runUntil(startMs + phases.bootMs + lastJoinMs);
  init.onPhaseOver?.('bootMs');
  let crashes = 0;
  const crash = (index: number): void => {
    crashes++;
    world.crash(index);
  };
  const boot = (index: number) => mesh.restart(index);
  const stopChurn = scheduleChurn({ kernel, crash, boot }, scenario, random.split('scenario', 'churn'));
  const onRunOver = (): void => {
    stopChurn();
    init.onPhaseOver?.('runMs');
    if (crashes > 0) for (let index = 0; index < peers; index++) boot(index);
  };
  runPhases({
    scenario,
    kernel,
    startMs,
    own,
    isUp: (agent) => world.isUp(agent),
    onRunOver,
    ...(look && { look }),
  });
  init.onPhaseOver?.('settleMs');
  return own.complete(
    world.finish({
      handedShare: totals.sent === 0 ? 1 : totals.delivered / totals.sent,
      deadLetters: totals.dead,
      crashes,
      eventsPerSecond: (1_000 * kernel.eventCount) / (world.elapsedMs - lastJoinMs),
    }),
    totals.sent,
  );
}
