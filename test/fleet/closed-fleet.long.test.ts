/** Prints the figures of "Simulated fleets" in docs/benchmarks.md. It needs NODE_OPTIONS=--max-old-space-size=12000. */
import { expect, test } from 'vitest';
import { measureQuery, measureTraffic, profileSourceCount, runClosedFleet } from './closed-fleet.ts';
import { pass } from './simulated-fleet.ts';

const timeout = 3_600_000;
/** Longer than the ten minutes after which locations are republished. */
const idleMs = 660_000;
const print = (figures: object) => process.stdout.write(`${JSON.stringify(figures)}\n`);

test('the sources of the profile add little idle traffic', { timeout }, async () => {
  const measure = (sourcesEach: number) =>
    runClosedFleet({ hostCount: 100, sourcesEach }, async (fleet) => {
      await pass(30_000);
      const { bytesPerHost } = await measureTraffic(fleet, () => pass(idleMs));
      print({ sourcesEach, idleBytesPerSecond: Math.round((1_000 * bytesPerHost) / idleMs) });
      return bytesPerHost;
    });
  expect((await measure(profileSourceCount)) / (await measure(1))).toBeLessThanOrEqual(1.5);
});

test('a query costs a host about the same among 1,000 as among 100, and dials only once', {
  timeout,
}, async () => {
  const measure = (hostCount: number) =>
    runClosedFleet({ hostCount, sourcesEach: profileSourceCount }, async (fleet) => {
      print({ hostCount, startCpuSeconds: Math.round(process.cpuUsage().user / 1e6) });
      await pass(30_000);
      const first = await measureQuery(fleet);
      const idle = await measureTraffic(fleet, () => pass(10_000));
      const repeated = await measureQuery(fleet);
      print({ hostCount, sourcesEach: profileSourceCount, first, idle, repeated });
      expect(repeated.dialCount).toBe(0);
      return first.bytesPerHost;
    });
  const hundred = await measure(100);
  expect((await measure(1_000)) / hundred).toBeLessThanOrEqual(3);
});
