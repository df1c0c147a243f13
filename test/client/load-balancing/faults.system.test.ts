/**
 * No call runs twice, and none is lost. Each seed draws calls, cancellations, stops and crashes, while the frames of calls
 * are dropped and delayed. The handlers' own record is the oracle. `play_faults.py` is the same test for Python.
 */
import { beforeEach, expect, test, vi } from 'vitest';
import type { RunningAgent } from '../../../client.ts';
import { createRandom } from '../../../sim/clock/random.ts';
import { isLong, listSeeds } from '../../tiers.ts';
import { interceptFrames, play, range, report, type Scene, sleep, tally } from './scene.ts';

beforeEach(() => void vi.spyOn(console, 'warn').mockReturnValue());

const seeds = listSeeds(1, isLong ? 100 : 6);
const callCount = 60;
const timeoutMs = 120_000;
const isOfMove = (frame: string) => /"kind":"moved"|amp:vacancy|"queuedCount"/.test(frame);

/** Returns a function that counts the refusals as `moved` that were sent. */
function disturbFrames(next: () => number): () => number {
  let movedCount = 0;
  interceptFrames((frame, send) => {
    if (frame.includes('"kind":"moved"')) movedCount += 1;
    const share = isOfMove(frame) ? 0.25 : 0.05;
    const chance = next();
    if (chance < share) return;
    if (chance < 2 * share) setTimeout(send, 3_000 * next());
    else send();
  });
  return () => movedCount;
}

/**
 * Ends two of four workers, each in one of four ways, and adds one. Those two have the machines 2 and 3 to themselves.
 * @returns whether a machine has crashed
 */
async function disturbWorkers(scene: Scene, ending: readonly RunningAgent[], next: () => number) {
  const { mesh } = scene;
  let hasCrash = false;
  const ends = ending.map(async (worker, at) => {
    const ways = [
      () => worker.agent.close(),
      () => worker.stop(4_000 * next()),
      () => worker.retire(),
      () => {
        hasCrash = true;
        return mesh.crash(2 + at);
      },
    ];
    await sleep(15_000 * next());
    await ways[Math.floor(ways.length * next())]!();
  });
  await Promise.all([...ends, sleep(10_000 * next()).then(() => mesh.startOn(1, scene.worker('added')))]);
  return hasCrash;
}

test.each(seeds)('seed %i', (seed) =>
  play({ seed, nodes: 4 }, async (scene) => {
    const next = createRandom(seed);
    const [callers, , ...ending] = await Promise.all([
      scene.callers(4),
      scene.pool(2),
      ...[2, 3].map((node) => scene.mesh.startOn(node, scene.worker(`w${node}`))),
    ]);
    const countMoves = disturbFrames(next);
    const hasFaults = seed % 3 !== 0;

    async function call(at: number) {
      await sleep(15_000 * next());
      const input = `${next() < 0.2 ? 4_000 : 500} ${at}`;
      const signal = next() < 0.15 ? AbortSignal.timeout(Math.round(3_000 * next())) : undefined;
      const terms = { timeoutMs, durable: next() < 0.2, ...(signal && { signal }) };
      const startedAt = Date.now();
      const outcome = await callers[at % 4]!.call(report, input, terms).then(
        () => 'ok',
        (error) => (signal?.aborted ? 'cancelled' : String(error.facts.outcome)),
      );
      return { input, outcome, isDurable: terms.durable, tookMs: Date.now() - startedAt };
    }

    const [ends, hasCrash] = await Promise.all([
      Promise.all(range(callCount, call)),
      hasFaults && disturbWorkers(scene, ending.flat(), next),
    ]);
    await sleep(10_000);
    const runCounts = tally(scene.runs.map(({ input }) => input));

    expect(countMoves()).toBeGreaterThan(0);
    expect(Object.entries(runCounts).filter(([, count]) => count > 1)).toEqual([]);
    expect(ends.filter(({ input, outcome }) => outcome === 'ok' && !runCounts[input])).toEqual([]);

    // Healthy replicas remain, so only the end of a worker can fail a call, and its caller learns that before the deadline.
    // A silent machine may return, so its calls wait until then.
    const failed = ends.filter(({ outcome }) => outcome !== 'ok' && outcome !== 'cancelled');
    const isExplained = ({ outcome, isDurable, tookMs }: (typeof ends)[number]) =>
      hasFaults &&
      (isDurable ? outcome !== 'not-started' : outcome === 'unknown' && (hasCrash || tookMs < timeoutMs));
    expect(failed.filter((failure) => !isExplained(failure))).toEqual([]);
    expect(failed.length).toBeLessThan(callCount / 4);
  }),
);
