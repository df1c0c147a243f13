/** A mesh with one sick worker nearly equals that mesh without it. */
import { beforeEach, describe, expect, test, vi } from 'vitest';
import { testMesh } from '../../testing/index.ts';
import { isLong, readFirstSeed } from '../tiers.ts';
import { pause } from './scene.ts';
import { sicknesses, type Way, ways } from './sick-scene.ts';

/** Work takes a second, so three workers are half busy. */
const gapMs = 700;

function measure(way: Way, count: number, sickness?: () => Promise<unknown>) {
  return testMesh({ nodes: 2, seed: readFirstSeed(1), timeLimitMs: 1e7 }, async (mesh) => {
    const work = (worker: number) => (worker === 0 ? sickness!() : pause(1_000)).then(() => 'weighed');
    const run = await way(mesh, sickness ? [0, 1, 2, 3] : [1, 2, 3], work);
    await mesh.sleep(3_000);

    const runs = [];
    for (let at = 0; at < count; at++) {
      const startedAt = Date.now();
      runs.push(
        Promise.allSettled([run(`parcel ${at}`)]).then(([{ status }]) => ({
          status,
          ms: Date.now() - startedAt,
        })),
      );
      await pause(gapMs);
    }

    const ends = await Promise.all(runs);
    const times = ends
      .slice(count / 2)
      .map(({ ms }) => ms)
      .sort((a, b) => a - b);
    return {
      failedCount: ends.filter(({ status }) => status === 'rejected').length,
      p95Ms: times[Math.ceil(0.95 * times.length) - 1]!,
    };
  });
}

beforeEach(() => void vi.spyOn(console, 'warn').mockReturnValue());

describe.each(Object.entries(ways))('%s', (name, way) => {
  // Signed messages cost far more to simulate than calls. The failures come at the start, so their limit stays.
  const count = isLong || /call|queue/.test(name) ? 240 : 24;
  let healthy: ReturnType<typeof measure> | undefined;

  test.each(Object.entries(sicknesses))(
    'work flows around a worker that is sick: %s',
    async (kind, sickness) => {
      healthy ??= measure(way, count);
      const baseline = await healthy;
      const { failedCount, p95Ms } = await measure(way, count, sickness);
      if (isLong)
        console.log(`${name}, ${kind}: ${failedCount} failed, p95 ${p95Ms} ms against ${baseline.p95Ms}`);

      expect(baseline.failedCount).toBe(0);
      expect(failedCount).toBeLessThanOrEqual(name === 'queue' ? 0 : 240 * (kind === 'hangs' ? 0.06 : 0.03));
      expect(p95Ms).toBeLessThanOrEqual(2 * baseline.p95Ms);
    },
  );
});
