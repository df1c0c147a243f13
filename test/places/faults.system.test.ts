/**
 * No call runs twice, and none is lost. Each seed draws calls, cancellations, stops and crashes, while the frames of calls
 * are dropped and delayed. The handlers' own record is the oracle.
 */
import { beforeEach, expect, test, vi } from 'vitest';
import { createRandom } from '../../sim/clock/random.ts';
import { interceptFrames, play, range, report, type Scene, sleep, tally } from './scene.ts';

beforeEach(() => void vi.spyOn(console, 'warn').mockReturnValue());

const isLong = process.env.AMPMESH_TEST_TIER === 'long';
const seeds = range(isLong ? 100 : 6, (at) => Number(process.env.AMPMESH_TEST_SEED ?? 1) + at);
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

/** Ends two of four workers, each in one of three ways, and adds one. */
async function disturbWorkers(scene: Scene, workers: Awaited<ReturnType<Scene['pool']>>, next: () => number) {
  const ending = workers.slice(0, 2).map(async (worker) => {
    await sleep(15_000 * next());
    const way = next();
    if (way < 1 / 3) worker.agent.close();
    else await (way < 2 / 3 ? worker.stop(4_000 * next()) : worker.retire());
  });
  await Promise.all([...ending, sleep(10_000 * next()).then(() => scene.mesh.start(scene.worker('added')))]);
}

test.each(seeds)('seed %i', (seed) =>
  play({ seed }, async (scene) => {
    const next = createRandom(seed);
    const workers = await scene.pool(4);
    const callers = await scene.callers(4);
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

    const [ends] = await Promise.all([
      Promise.all(range(callCount, call)),
      hasFaults && disturbWorkers(scene, workers, next),
    ]);
    await sleep(10_000);
    const runCounts = tally(scene.runs.map(({ input }) => input));

    expect(countMoves()).toBeGreaterThan(0);
    expect(Object.entries(runCounts).filter(([, count]) => count > 1)).toEqual([]);
    expect(ends.filter(({ input, outcome }) => outcome === 'ok' && !runCounts[input])).toEqual([]);

    // Healthy replicas remain, so only the end of a worker can fail a call, and its caller learns that before the deadline.
    const failed = ends.filter(({ outcome }) => outcome !== 'ok' && outcome !== 'cancelled');
    const isExplained = ({ outcome, isDurable, tookMs }: (typeof ends)[number]) =>
      hasFaults && (isDurable ? outcome !== 'not-started' : outcome === 'unknown' && tookMs < timeoutMs);
    expect(failed.filter((one) => !isExplained(one))).toEqual([]);
    expect(failed.length).toBeLessThan(callCount / 4);
  }),
);
