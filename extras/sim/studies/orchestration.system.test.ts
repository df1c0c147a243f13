import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runPeers } from '../../../sim/peers/index.ts';

function run(settings: Record<string, string | number | boolean>, seed: number, lossShare = 0) {
  const scenario = {
    peers: 4,
    phases: { bootMs: 1_000, runMs: 600_000, settleMs: 0 },
    until: 'finishedMs',
    network: { latency: { kind: 'uniform', minMs: 10, maxMs: 150 }, lossShare },
    program: join(import.meta.dirname, 'orchestration.ts'),
    settings,
  } as const;
  const { metrics, censored } = runPeers(scenario, seed).result;
  expect(censored).toBeUndefined();
  return metrics;
}

test('at 10 % packet loss, tasks miss the notes of their predecessors only if they do not wait', () => {
  const missesNotes = (waits: boolean, seed: number) =>
    run({ workers: 16, workMs: 1_000, waits }, seed, 0.1).missedShare! > 0;

  // About one run in three has such a race.
  const seed = Array.from({ length: 20 }, (_, at) => at + 1).find((candidate) =>
    missesNotes(false, candidate),
  );
  expect(seed).toBeDefined();
  expect(missesNotes(true, seed!)).toBe(false);
}, 180_000);

test('eight workers finish sooner with a queue, and each design takes about its ideal time', () => {
  const [queue, orchestrator] = ['queue', 'orchestrator'].map((design) => run({ design, workers: 8 }, 1));

  expect(queue!.seconds).toBeLessThan(orchestrator!.seconds!);
  // One run varies by about 13 %, so this is three standard deviations.
  for (const metrics of [queue!, orchestrator!]) {
    expect(Math.abs(metrics.seconds! / metrics.idealSeconds! - 1)).toBeLessThan(0.4);
  }
}, 180_000);
