/** Disturbs a fleet at random, and compares each query with a count over the hosts' own logs. */
import { expect } from 'vitest';
import { RandomStream } from '../../../sim/clock/random.ts';
import { countSql, type FleetInit, nameOf, pass, runFleet } from './simulated-fleet.ts';

const lateCount = 3;
/** Longer than a sweep, and than the gap between two probes after the outages of one run. */
const settleMs = 70_000;

/** Returns the index modes in which the asker's node answered. */
export function checkManyEqualOne(init: FleetInit & { readonly seed: number }): Promise<string[]> {
  const { hostCount, seed } = init;
  const settingsOf = (host: number) => ({ labels: [`zone=${host % 2}`] });
  const random = RandomStream.fromSeed(seed);

  return runFleet({ ...init, lateCount, settingsOf }, async (fleet) => {
    const { world } = fleet;
    const started = [...Array(hostCount - lateCount).keys()];
    const draw = (share: number) => started.filter(() => random.unit() < share);
    const crashed = new Set<number>();
    const modes = new Set<string>();

    /** `unknown` has joined where the asker cannot have heard of it. */
    async function compare(cutOff: readonly number[] = [], unknown?: number): Promise<void> {
      const zone = [undefined, 0, 1][Math.floor(3 * random.unit())];
      const selected = started.filter((host) => host !== unknown && (zone ?? host % 2) === host % 2);
      const reachable = selected.filter((host) => !crashed.has(host) && !cutOff.includes(host));

      const on = zone === undefined ? undefined : `zone=${zone}`;
      const { rows, coverage } = await fleet.sources.query({ sql: countSql, on, timeoutMs: 5_000 });
      expect(rows).toEqual(
        reachable.map((host) => [nameOf(host), 'ops/log', fleet.logs[host]!.trim().split('\n').length]),
      );
      expect(coverage.gaps.map(({ machine }) => machine).sort()).toEqual(
        selected.filter((host) => !reachable.includes(host)).map(nameOf),
      );
      expect(coverage).toMatchObject({
        isComplete: reachable.length === selected.length,
        machines: { answered: reachable.length, total: selected.length },
      });
      modes.add(fleet.peer.capabilities.mode);
    }

    const join = () => fleet.start(started.push(started.length) - 1);

    await compare();
    for (const host of [0, ...draw(0.15)]) {
      crashed.add(host);
      fleet.crash(host);
    }
    await pass(5_000 * random.unit());
    await compare();

    await join();
    await pass(10_000);
    await compare();

    const hidden = started.length;
    const cutOff = [...draw(0.3), hidden];
    const sides = Map.groupBy(world.places, ({ index }) => cutOff.includes(index));
    world.gossip.partition([...sides.values()].map((side) => side.map(({ node }) => node)));
    await join();
    await pass(10_000 * random.unit());
    await compare(cutOff, hidden);

    world.gossip.heal();
    for (const host of draw(0.5)) if (crashed.delete(host)) world.boot(host);
    await join();
    await pass(settleMs);
    await compare();
    return [...modes];
  });
}
