/**
 * Measures simulation speed for full peers under packet loss, partitions and crashes, with all invariant checkers on.
 */

import { type PeersScenario, runPeers } from '../../sim/peers/index.ts';
import { openScenario } from '../../sim/scenario/built-in.ts';
import { resolveScenario } from '../../sim/scenario/scenario-file.ts';
import { atLeast, type BenchGoal, type BenchPart, cpuSeconds, round } from './report.ts';

/** A wall clock that may be read inside a run, where the ambient one is forbidden. */
const readWallMs = performance.now.bind(performance);
/** Runs of the standard workload. The first is a cold start; the best one shows the speed of the code. */
const runCount = 5;

/** Virtual seconds per second. */
interface Speed {
  readonly whole: number;
  readonly whileFaultsLast: number;
}

/** The speed of one run, measured in CPU time (all threads) and in wall-clock time. */
interface Run {
  readonly cpu: Speed;
  readonly wall: Speed;
}

/**
 * Runs two workloads under the faults, crashes and clock skew of the scenario `peers-faults`. One is the standard
 * workload. The other is the scenario's heavier one, which adds agent moves, undeliverable messages, queries, graph
 * writes, slow readers, and a job with a vote every second instead of every five.
 *
 * The fault phase is the most expensive, so it is also reported separately. The standard workload runs five times with
 * one seed, and both the best and the first run are reported.
 */
export function measureFaultyPeers(peers: number): BenchPart {
  const heavy = resolveScenario(openScenario('peers-faults'), { peers }) as PeersScenario;
  const runs = Array.from({ length: runCount }, () => measureRun(toStandardWorkload(heavy)));
  const [first, best] = [runs[0]!, bestOf(runs)];
  const own = measureRun(heavy);
  const name = `faulty${peers}`;
  return {
    figures: {
      ...describeRun(`${name}StandardBest`, best),
      ...describeRun(`${name}StandardFirst`, first),
      ...describeRun(`${name}Heavy`, own),
    },
    goals: [
      isFast(`${peers} full peers under faults, standard workload, whole run`, best, 'whole'),
      isFast(`${peers} full peers, standard workload, while faults last`, best, 'whileFaultsLast'),
    ].flat(),
  };
}

function describeRun(name: string, { cpu, wall }: Run): Record<string, number> {
  return {
    [`${name}TimesRealTime`]: wall.whole,
    [`${name}PerCpuSecond`]: cpu.whole,
    [`${name}WhileFaultsLastTimesRealTime`]: wall.whileFaultsLast,
    [`${name}WhileFaultsLastPerCpuSecond`]: cpu.whileFaultsLast,
  };
}

function isFast(what: string, run: Run, part: keyof Speed): BenchGoal[] {
  return [
    atLeast(`${what}: times real time by the wall, best of ${runCount}`, run.wall[part], timesRealTimeMin),
    atLeast(
      `${what}: times real time by processor time, best of ${runCount}`,
      run.cpu[part],
      timesRealTimeMin,
    ),
  ];
}

const timesRealTimeMin = 30;

/** Takes the best value of each metric, because noise from other processes hits runs at random. */
function bestOf(runs: readonly Run[]): Run {
  const best = (clock: keyof Run, part: keyof Speed) => Math.max(...runs.map((run) => run[clock][part]));
  const speedBy = (clock: keyof Run): Speed => ({
    whole: best(clock, 'whole'),
    whileFaultsLast: best(clock, 'whileFaultsLast'),
  });
  return { cpu: speedBy('cpu'), wall: speedBy('wall') };
}

function toStandardWorkload(scenario: PeersScenario): PeersScenario {
  const {
    workload: _,
    movesPerSecond: _moves,
    undeliverablePerSecond: _messages,
    readMs: _read,
    ...rest
  } = scenario;
  return rest;
}

function measureRun(scenario: PeersScenario): Run {
  const startCpu = process.cpuUsage();
  const startMs = readWallMs();
  const spent: Record<string, { readonly cpu: number; readonly wall: number }> = {};
  runPeers(scenario, 1, {
    withLog: false,
    onPhaseOver: (phase) => {
      spent[phase] = { cpu: cpuSeconds(startCpu), wall: (readWallMs() - startMs) / 1_000 };
    },
  });
  const { bootMs, runMs, settleMs } = scenario.phases;
  const speedBy = (clock: 'cpu' | 'wall'): Speed => ({
    whole: round((bootMs + runMs + settleMs) / 1_000 / spent.settleMs![clock]),
    whileFaultsLast: round(runMs / 1_000 / (spent.runMs![clock] - spent.bootMs![clock])),
  });
  return { cpu: speedBy('cpu'), wall: speedBy('wall') };
}
