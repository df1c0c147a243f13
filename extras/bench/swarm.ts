/**
 * The light mode on the naming game and the double bridge: against Mesa, against the full mode, and at 100,000 agents.
 * Mesa must be installed for the `python3` on the PATH.
 */
import { meanOf } from '../../analysis/statistics.ts';
import {
  atLeast,
  atMost,
  type BenchGoal,
  type BenchReport,
  describeMachine,
  round,
  skippedGoal,
} from './report.ts';
import { type MesaRun, runMesa, runSwarm, type SwarmRun, type SwarmRunInit } from './swarm-process.ts';

/** In the full mode, every deposit reaches every node. The bridge is therefore cut to its first deposits. */
const studies = { 'naming-game': {}, 'double-bridge': { runMs: 2_000 } };

const roundCount = 5;

export interface SwarmBenchOptions {
  /** `large` adds the full mode, which takes minutes. */
  readonly size?: 'tiny' | 'normal' | 'large' | undefined;
  readonly progress?: ((line: string) => void) | undefined;
}

export async function runSwarmBench({ size, progress }: SwarmBenchOptions): Promise<BenchReport> {
  const isTiny = size === 'tiny';
  const peers = isTiny ? 10 : 1_000;
  const figures: Record<string, number> = {};
  const goals: BenchGoal[] = [];
  for (const [study, bound] of Object.entries(studies)) {
    const record = (name: string, value: number) => {
      figures[`${study}.${name}`] = round(value);
      return round(value);
    };
    const measure = (init: Omit<SwarmRunInit, 'study'>): Promise<SwarmRun> => {
      progress?.(`${study}: ${init.peers} agents, ${init.mode} mode`);
      return runSwarm({ study, ...init });
    };

    const seeds = isTiny ? 1 : 10;
    // The speed of a shared machine changes within seconds, so the contestants take turns.
    const rounds: { light: SwarmRun; events: MesaRun | undefined; steps: MesaRun | undefined }[] = [];
    for (let at = 0; at < (isTiny ? 1 : roundCount); at++)
      rounds.push({
        steps: await runMesa('steps', { study, peers, seeds }),
        light: await measure({ mode: 'light', peers, seeds }),
        // This form takes so long that one measurement is enough.
        events: at === 0 ? await runMesa('events', { study, peers, seeds }) : undefined,
      });
    const summarize = (name: string, runs: readonly (MesaRun | SwarmRun)[]): number => {
      record(`${name}Result`, meanOf(runs[0]!.results));
      const seconds = meanOf(runs.map((one) => one.seconds)) / seeds;
      record(`${name}MsPerRun`, 1_000 * seconds);
      return seconds;
    };
    const lightSeconds = summarize(
      'light',
      rounds.map(({ light }) => light),
    );
    const name = `${study}, ${peers} agents: times as fast as Mesa with events`;
    const { events } = rounds[0]!;
    if (events === undefined) goals.push(skippedGoal(name, '>= 1', 'Mesa is not installed'));
    else {
      goals.push(atLeast(name, round(summarize('mesa.events', [events]) / lightSeconds), 1));
      // This form has no timers or delays, so `bench stepped` has its goal.
      summarize(
        'mesa.steps',
        rounds.map(({ steps }) => steps!),
      );
    }
    if (!isTiny) {
      // Both sizes handle about the same number of events.
      const small = await measure({ mode: 'light', peers: 10_000, seeds: 10, runMs: 20_000 });
      const large = await measure({ mode: 'light', peers: 100_000, seeds: 1, runMs: 20_000 });
      const growth =
        record('nsPerEventAt100000', (1e9 * large.seconds) / large.events) /
        record('nsPerEventAt10000', (1e9 * small.seconds) / small.events);
      goals.push(
        atMost(`${study}: growth of the time per event from 10,000 to 100,000 agents`, round(growth), 2),
        atMost(`${study}, 100,000 agents: peak GB`, round(large.peakBytes / 1e9), 2),
      );
    }
    if (size !== 'large' && !isTiny) continue;
    const light = await measure({ mode: 'light', peers, seeds: 1, ...bound });
    const full = await measure({ mode: 'full', peers, seeds: 1, ...bound });
    record('fullGB', full.peakBytes / 1e9);
    record('speedupAfterJoining', full.runSeconds / light.runSeconds);
    const speedup = record('fullSeconds', full.seconds) / record('lightSecondsOfThatRun', light.seconds);
    if (!isTiny)
      goals.push(atLeast(`${study}, ${peers} agents: times as fast as the full mode`, round(speedup), 50));
  }
  return { bench: 'swarm', machine: describeMachine(), figures, goals: isTiny ? [] : goals };
}
