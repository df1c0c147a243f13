/** One seed, run again: with the words of every event where the model has them, by its digest where it has not. */
import { compareRuns, describeDifference } from '../../sim/check/replay.ts';
import { type PeersScenario, peersModel, runPeers } from '../../sim/peers/index.ts';
import { runModel } from '../../sim/scenario/run-task.ts';
import { resolveScenario, type ScenarioFile } from '../../sim/scenario/scenario-file.ts';
import type { Point } from '../../sim/scenario/sweep.ts';

export interface Replayed {
  readonly isEqual: boolean;
  readonly text: string;
}

/** @throws AmpError AMP-1904 if the run violates an invariant. */
export function replaySeed(file: ScenarioFile, point: Point, seed: number, repeats: number): Replayed {
  const settings = resolveScenario(file, point);
  if (file.model === peersModel && (settings.mode ?? 'full') === 'full') {
    const scenario = settings as PeersScenario;
    const outcome = compareRuns((log) => {
      const { result, world } = runPeers(scenario, seed, { log });
      for (const [figure, value] of Object.entries(result.metrics)) {
        log.add(world.nowMs, `${figure} is ${value}`);
      }
    }, repeats);
    if (!outcome.isEqual) return { isEqual: false, text: describeDifference(outcome) };
    return {
      isEqual: true,
      text: `${repeats} runs are equal: ${outcome.eventCount} events, checksum ${outcome.digest}`,
    };
  }
  const digests = Array.from({ length: repeats }, () => runModel(file.model, settings, seed).digest);
  const isEqual = new Set(digests).size === 1;
  return {
    isEqual,
    text: isEqual
      ? `${repeats} runs are equal: checksum ${digests[0]}`
      : `The runs differ: ${digests.join(', ')}`,
  };
}
