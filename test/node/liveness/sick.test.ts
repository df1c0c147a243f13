/** A mesh with one sick worker nearly equals that mesh without it. */
import { beforeEach, describe, expect, test, vi } from 'vitest';
import { testMesh } from '../../../testing/index.ts';
import { inFlowWorld } from '../../harness/flow-mesh.ts';
import { isGate, isLong, readFirstSeed } from '../../tiers.ts';
import { pause } from './scene.ts';
import { applyLoad, sicknesses, type Way, ways } from './sick-scene.ts';

function measureWay(way: Way, count: number, sickness?: () => Promise<unknown>) {
  return testMesh({ nodes: 2, seed: readFirstSeed(1), timeLimitMs: 1e7 }, async (mesh) => {
    const work = (worker: number) => (worker === 0 ? sickness!() : pause(1_000)).then(() => 'weighed');
    const run = await way(mesh, sickness ? [0, 1, 2, 3] : [1, 2, 3], work);
    await mesh.sleep(3_000);

    return applyLoad(count, run);
  });
}

/** Workflows need a carrier, which `testMesh` lacks. */
function measureWorkflows(count: number, sickness?: () => Promise<unknown>) {
  return inFlowWorld(async ({ hire, run }) => {
    const who = 'Weighs a parcel';
    for (const work of [...(sickness ? [sickness] : []), ...Array(3).fill(() => pause(1_000))]) {
      await hire(who, () => work().then(() => 'weighed'));
    }
    await pause(3_000);

    return applyLoad(count, async (input) =>
      expect(await run({ steps: { weigh: { ask: `Weigh ${input}`, who, timeout: '60s' } } })).toMatchObject({
        end: 'complete',
      }),
    );
  });
}

const measures = [
  ...Object.entries(ways).map(([name, way]) => [name, measureWay.bind(undefined, way)] as const),
  ['workflow', measureWorkflows] as const,
];

beforeEach(() => void vi.spyOn(console, 'warn').mockReturnValue());

describe.each(measures.filter(([name]) => !isGate || !/ask|contract/.test(name)))('%s', (name, measure) => {
  // Signed messages cost far more to simulate than calls. The failures come at the start, so their limit stays.
  const count = isLong || /call|queue|ask/.test(name) ? 240 : 24;
  let healthy: ReturnType<typeof measure> | undefined;

  test.each(Object.entries(sicknesses))(
    'work flows around a worker that is sick: %s',
    async (kind, sickness) => {
      healthy ??= measure(count);
      const baseline = await healthy;
      const { failedCount, p95Ms } = await measure(count, sickness);
      if (isLong) {
        console.log(`${name}, ${kind}: ${failedCount} failed, p95 ${p95Ms} ms against ${baseline.p95Ms}`);
      }

      expect(baseline.failedCount).toBe(0);
      expect(failedCount).toBeLessThanOrEqual(name === 'queue' ? 0 : 240 * (kind === 'hangs' ? 0.06 : 0.03));

      // A bidder is judged against its own usual time, so one that was always slow wins again after its first result.
      // The short run has awarded all parts by then.
      const keepsWinning = name === 'coalition' && kind === 'slow' && isLong;
      if (keepsWinning) expect(p95Ms).toBeGreaterThanOrEqual(50_000);
      else expect(p95Ms).toBeLessThanOrEqual(2 * baseline.p95Ms);
    },
  );
});

test.runIf(isLong)('coalitions flow around a top bidder that becomes slow', async () => {
  let startedCount = 0;
  const slowDown = () => (++startedCount <= 5 ? pause(1_000) : sicknesses.slow());

  const { failedCount, p95Ms } = await measureWay(ways.coalition, 240, slowDown);
  console.log(`coalition, becomes slow: ${startedCount - 5} slow parts, p95 ${p95Ms} ms`);
  expect(failedCount).toBe(0);
  expect(p95Ms).toBeLessThanOrEqual(2_000);
});
