/** Questions to the sources of four simulated hosts, of which the first has a fault. */
import { expect, test } from 'vitest';
import { connectSources } from '../../../apps/sources/client/index.ts';
import { countSql, type Fleet, type FleetInit, nameOf, pass, runFleet } from '../roster/simulated-fleet.ts';

async function count({ sources }: Fleet, silenceMs?: number) {
  const startedAt = Date.now();
  const { rows, coverage } = await sources.query({ sql: countSql, silenceMs });
  return {
    rowCount: rows.length,
    missing: coverage.gaps.flatMap(({ machine }) => machine ?? []),
    ms: Date.now() - startedAt,
  };
}

test.each([
  ['crash', 'auto'],
  ['freeze', 'auto'],
  ['freeze', 'dht'],
] as const)(
  'after a %s, with the index %s, `silenceMs` limits the wait for the host, which is named',
  (fault, index) =>
    runFleet({ hostCount: 4, index }, async (fleet) => {
      fleet.world.machines![fault](0);
      const [quick, patient, released] = await Promise.all([
        count(fleet, 2_000),
        count(fleet, 20_000),
        count(fleet),
      ]);

      for (const result of [quick, patient, released]) {
        expect(result).toMatchObject({ rowCount: 3, missing: [nameOf(0)] });
      }
      expect(quick.ms).toBeLessThan(4_000);
      expect(patient.ms).toBeLessThan(22_000);
      expect(released.ms).toBeGreaterThan(35_000);
      expect((await count(fleet, 20_000)).ms).toBeLessThan(4_000);
    }),
);

test('stalls and restarts of up to 15 s lose no rows', () =>
  runFleet({ hostCount: 4 }, async (fleet) => {
    const machines = fleet.world.machines!;

    for (const ms of [2_000, 4_000, 10_000, 15_000]) {
      machines.freeze(0);
      setTimeout(() => machines.thaw(0), ms);
      const during = pass(ms / 2).then(() => count(fleet, 20_000));
      expect(await Promise.all([count(fleet, 20_000), during])).toMatchObject([
        { rowCount: 4 },
        { rowCount: 4 },
      ]);
      await pass(10_000);

      fleet.crash(0);
      setTimeout(() => machines.restart(0), ms);
      expect(await count(fleet, 20_000)).toMatchObject({ rowCount: 4 });
      await pass(10_000);
    }
  }));

test('a provisional result comes as soon as only a suspect is missing, and the final one has its rows', () =>
  runFleet({ hostCount: 4 }, async ({ asker, world }) => {
    const early: object[] = [];
    world.machines!.freeze(0);
    const final = connectSources(asker, { onProvisional: (result) => early.push(result) }).query({
      sql: countSql,
    });

    await pass(3_000);
    expect(early).toMatchObject([
      { rows: { length: 3 }, coverage: { isComplete: false, gaps: [{ machine: nameOf(0) }] } },
    ]);
    world.machines!.thaw(0);
    expect(await final).toMatchObject({ rows: { length: 4 }, coverage: { isComplete: true } });
  }));

test.each([128, 256])('large replies cross a saturated link of %i kbit/s once, and all arrive', (kbits) => {
  const line = { freeAtMs: 0, byteCount: 0 };
  const onPeer: FleetInit['onPeer'] = (host, { transport, clock }) => {
    if (host !== 0) return;
    const send = transport.send.bind(transport);
    transport.send = (to, bytes) => {
      line.freeAtMs = Math.max(line.freeAtMs, clock.nowMs()) + (8 * bytes.length) / kbits;
      line.byteCount += bytes.length;
      clock.setTimer(Math.ceil(line.freeAtMs), () => send(to, bytes));
    };
  };

  return runFleet({ hostCount: 2, onPeer }, async ({ share, sources }) => {
    const lines = Array.from(
      { length: 900 },
      (_, at) => `line ${at} ${Array.from({ length: 20 }, Math.random)}`,
    );
    await share(0, 'ops/big', lines.join('\n'));
    await pass(10_000);

    const queries = [];
    for (let at = 0; at < 3; at++) {
      queries.push(sources.query({ sql: 'SELECT text FROM lines', timeoutMs: 120_000 }));
      await pass((30_000 * 128) / kbits);
    }
    for (const { coverage } of await Promise.all(queries)) {
      expect(coverage.gaps.filter(({ machine }) => machine)).toEqual([]);
    }
    expect(line.byteCount).toBeLessThan(1.3 * 3 * lines.join().length);
  });
});

test.each(['crash', 'freeze'] as const)(
  'after a %s, `ask` names the host, and does not wait once it is lost',
  (fault) =>
    runFleet({ hostCount: 4 }, async ({ world, ask }) => {
      async function measureMs(answeredCount: number): Promise<number> {
        const startedAt = Date.now();
        expect(await ask('What happened with rel-4418?')).toContain(`${answeredCount} of 4 machines`);
        return Date.now() - startedAt;
      }
      const healthyMs = await measureMs(4);
      world.machines![fault](0);

      expect((await measureMs(3)) - healthyMs).toBeLessThan(22_000);
      await pass(20_000);
      expect((await measureMs(3)) - healthyMs).toBeLessThan(1_000);
    }),
);
