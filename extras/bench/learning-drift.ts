/** The second experiment of `learning.ts`: how quickly is a drifting agent detected? */

import { meanOf } from '../../analysis/statistics.ts';
import { createDriftWatch } from '../../discovery/learning/index.ts';
import type { Did } from '../../protocol/brand.ts';
import { RandomStream } from '../../sim/clock/random.ts';
import { rankWorkers } from '../sim/models/rank-workers.ts';

const dimensions = 32;
const driftAfter = 60;

export function measureDrift(worlds: readonly number[], field: readonly Did[]) {
  const runs = worlds.map((seed) => runDrift(seed, field));
  const delays = runs.map((run) => run.delay).sort((a, b) => a - b);
  return {
    driftDetectedWithin50: delays.filter((delay) => delay <= 50).length / delays.length,
    driftDelayMedian: delays[delays.length >> 1]!,
    driftDelayWorst: delays.at(-1)!,
    driftShareBefore: meanOf(runs.map((run) => run.shareBefore)),
    driftShareAfter: meanOf(runs.map((run) => run.shareAfter)),
    driftShareAfterOverBefore:
      meanOf(runs.map((run) => run.shareAfter)) / meanOf(runs.map((run) => run.shareBefore)),
    /** Agents that did not drift, asked to re-anchor within some 160 outputs. */
    driftFalseAlarmShare: meanOf(runs.map((run) => run.falseAlarmShare)),
  };
}

function runDrift(seed: number, field: readonly Did[]) {
  const draw = RandomStream.fromUnmixedSeed(seed);
  const watch = createDriftWatch();
  const directions = field.map(() => unit(Array.from({ length: dimensions }, () => draw.normal())));
  const away = unit(
    removeAlong(
      Array.from({ length: dimensions }, () => draw.normal()),
      directions[0]!,
    ),
  );
  const outputs = field.map(() => 0);
  const factors = field.map(() => 1);
  const alarms = new Map<number, number>();
  const awards: number[] = [];
  let driftStart = -1;
  let alarmAt = -1;
  for (let task = 0; task < 1_600; task++) {
    const options = field.map((agent, i) => ({
      agent,
      // The agents are equal, so a small random term decides which one is chosen.
      expectation: { mean: 0.8 + 0.1 * draw.unit(), deviation: 0, evidence: 10 },
      cost: 0.1,
      rankFactor: factors[i]!,
    }));
    const chosen = field.indexOf(rankWorkers(options)[0]!.agent);
    awards.push(chosen);
    const count = ++outputs[chosen]!;
    if (chosen === 0 && count === driftAfter) driftStart = task;
    const turn = chosen === 0 ? (Math.PI / 4) * Math.min(1, Math.max(0, count - driftAfter) / 20) : 0;
    const base = directions[chosen]!.map((value, i) => Math.cos(turn) * value + Math.sin(turn) * away[i]!);
    const noisy = unit(base.map((value) => value + draw.normal() / Math.sqrt(dimensions)));
    const vector = Float32Array.from(noisy);
    for (const effect of watch.step({
      type: 'output-observed',
      atMs: task,
      agent: field[chosen]!,
      output: `${task}`,
      vector,
    })) {
      if (effect.type === 'set-rank-factor') factors[chosen] = effect.factor;
      if (effect.type === 'ask-reanchor' && (chosen !== 0 || driftStart >= 0) && !alarms.has(chosen)) {
        alarms.set(chosen, count - driftAfter);
        if (chosen === 0) alarmAt = task;
      }
    }
  }
  const share = (part: readonly number[]) =>
    part.length === 0 ? 0 : part.filter((delay) => delay === 0).length / part.length;
  return {
    delay: alarms.get(0) ?? Number.POSITIVE_INFINITY,
    shareBefore: share(awards.slice(0, Math.max(1, driftStart))),
    shareAfter: share(alarmAt < 0 ? awards : awards.slice(alarmAt + 1, alarmAt + 401)),
    falseAlarmShare: [...alarms.keys()].filter((agent) => agent !== 0).length / (field.length - 1),
  };
}

function unit(vector: readonly number[]): number[] {
  const norm = Math.hypot(...vector);
  return vector.map((value) => value / norm);
}

/** Returns the component of a vector that is orthogonal to a direction. */
function removeAlong(vector: readonly number[], direction: readonly number[]): number[] {
  const along = vector.reduce((sum, value, i) => sum + value * direction[i]!, 0);
  return vector.map((value, i) => value - along * direction[i]!);
}
