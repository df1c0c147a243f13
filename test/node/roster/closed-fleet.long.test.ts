/** Prints the traffic of a closed fleet. It needs NODE_OPTIONS=--max-old-space-size=10000. */
import { expect, test } from 'vitest';
import type { MeshPeerComponents } from '../../../node/runtime/mesh-peer.ts';
import { rosterBucket } from '../../../node/runtime/roster/roster-table.ts';
import { measureQuery, measureTraffic, profileSourceCount, runClosedFleet } from './closed-fleet.ts';
import { type Fleet, pass } from './simulated-fleet.ts';

const timeout = 3_600_000;
/** Longer than the ten minutes after which locations are republished. */
const idleMs = 660_000;
const print = (figures: object) => process.stdout.write(`${JSON.stringify(figures)}\n`);

/** No node restarts here, and the disks of 1,000 would hold 11 GB of rosters. */
function skipRosterRows(_host: number, { store }: MeshPeerComponents): void {
  const commit = store.commit.bind(store);
  store.commit = (writes) => commit(writes.filter(({ bucket }) => bucket !== rosterBucket));
}

/** The hosts start together, because each later one would need its own copy of the roster in this process. */
function runSettled<Value>(hostCount: number, sourcesEach: number, play: (fleet: Fleet) => Promise<Value>) {
  return runClosedFleet(
    { hostCount, sourcesEach, lateCount: hostCount, onPeer: skipRosterRows },
    async (fleet) => {
      await Promise.all(fleet.logs.map((_, host) => fleet.start(host)));
      for (let seconds = 0; seconds < 50; seconds += 10) {
        print({
          seconds,
          listedCount: fleet.peer.roster.entries.size,
          cpuSeconds: Math.round(process.cpuUsage().user / 1e6),
        });
        await pass(10_000);
      }
      return play(fleet);
    },
  );
}

test('the sources of the profile add little idle traffic', { timeout }, async () => {
  const measure = (sourcesEach: number) =>
    runSettled(100, sourcesEach, async (fleet) => {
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
    runSettled(hostCount, profileSourceCount, async (fleet) => {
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
