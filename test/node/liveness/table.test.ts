/** Runs every public operation against every fault of one machine, in virtual time. */
import { readFileSync } from 'node:fs';
import { beforeEach, describe, expect, test, vi } from 'vitest';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { type TestMesh, testMesh } from '../../../testing/index.ts';
import { isLong, readFirstSeed } from '../../tiers.ts';
import { rows } from './fault-table.ts';
import { nodeCount, pause, type Scene, startScene } from './scene.ts';

type Fault = (mesh: TestMesh, scene: Scene) => Promise<unknown>;

const faults = {
  crash: (mesh, { victim }) => mesh.crash(victim),
  freeze: (mesh, { victim }) => mesh.freeze(victim),
  cut: (mesh, { victim, others }) => mesh.cut([victim], others),
  'outbound cut': (mesh, { victim, others }) => mesh.cut([victim], others, { oneWay: true }),
  'inbound cut': (mesh, { victim, others }) => mesh.cut(others, [victim], { oneWay: true }),
} satisfies Record<string, Fault>;

/** When the fault begins, relative to the operation. Each handler takes a second. */
const moments = { 'long before': -60_000, 'just before': -200, during: 400 };
const lateMsMax = 8_000;

function runAll(seed: number, role: 'leader' | 'follower', fault: Fault, atMs: number) {
  return testMesh({ nodes: nodeCount, seed }, async (mesh) => {
    const scene = await startScene(mesh, role);
    const applied = pause(Math.max(0, atMs)).then(() => fault(mesh, scene));
    await pause(Math.max(0, -atMs));

    const startedAt = Date.now();
    const ends = await Promise.all(
      rows.map(async (row) => {
        const end = await row.run(scene).then(
          (value) => ({ value, error: undefined }),
          (error) => ({ value: undefined, error: String(error) }),
        );
        return { ...end, row, name: `${row.operation} (${row.victim})`, tookMs: Date.now() - startedAt };
      }),
    );
    await applied;
    const effects = [...scene.effects];
    await mesh.heal();
    return { ends, effects, machine: new RegExp(`\\bn${scene.victim}\\b`) };
  });
}

beforeEach(() => void vi.spyOn(console, 'warn').mockReturnValue());

describe.each(Array.from({ length: isLong ? 3 : 1 }, (_, at) => readFirstSeed(1) + at))('seed %i', (seed) => {
  let baseline: ReturnType<typeof runAll> | undefined;
  const runHealthy = () => (baseline ??= runAll(seed, 'follower', async () => undefined, 0));
  const cases = Object.entries(faults).flatMap(([name, fault], at) =>
    Object.entries(moments).flatMap(([moment, atMs]) =>
      (['leader', 'follower'] as const)
        .filter(
          (role) =>
            isLong ||
            (at < 2 ? role === 'leader' || moment === 'during' : role === 'follower' && moment === 'during'),
        )
        .map((role) => ({ name, fault, moment, atMs, role })),
    ),
  );

  test('every operation succeeds in a healthy mesh', async () => {
    const { ends } = await runHealthy();
    expect(ends.filter(({ error, value }) => error || !value || fieldsOf(value).length === 0)).toEqual([]);
  });

  test.each(cases)(
    '$name of the $role, $moment: the result is equal, or names the machine',
    async ({ name: title, fault, atMs, role }) => {
      const healthy = await runHealthy();
      const { ends, machine } = await runAll(seed, role, fault, atMs);
      if (isLong) {
        console.log(title, role, atMs, ends.map(({ tookMs }) => (tookMs / 1_000).toFixed(1)).join(' '));
      }

      for (const [at, { row, name, value, error, tookMs }] of ends.entries()) {
        const mayFail = row.result === 'equal, or names if started' && atMs > 0;
        if (row.result === 'names' || (mayFail && error)) {
          expect.soft(error ?? 'no error', name).toMatch(machine);
          continue;
        }

        const leaseMs = atMs === moments['long before'] ? 0 : (row.leaseMs ?? 0);
        expect.soft({ value, error }, name).toEqual({ value: healthy.ends[at]!.value });
        expect.soft(tookMs - healthy.ends[at]!.tookMs, name).toBeLessThanOrEqual(lateMsMax + leaseMs);
      }
    },
  );

  const passing: Record<string, (ms: number) => Fault> = {
    stall:
      (ms) =>
      (mesh, { victim }) =>
        Promise.all([mesh.freeze(victim), pause(ms).then(() => mesh.thaw(victim))]),
    cut: (ms) => (mesh, scene) => Promise.all([faults.cut(mesh, scene), pause(ms).then(() => mesh.heal())]),
    'slow disk':
      (ms) =>
      (mesh, { victim }) =>
        Promise.all([mesh.slowDisk(victim, 1_000), pause(ms).then(() => mesh.slowDisk(victim, 0))]),
  };
  const falseAlarms = Object.keys(passing).flatMap((name) =>
    (isLong ? [2_500, 6_000, 15_000] : [15_000]).map((ms) => [name, ms] as const),
  );

  test.each(falseAlarms)('a %s of %i ms costs no result, and repeats no effect', async (name, ms) => {
    const healthy = await runHealthy();
    const { ends, effects } = await runAll(seed, 'leader', passing[name]!(ms), moments.during);

    expect(ends.map(({ name, value, error }) => [name, error ?? value])).toEqual(
      healthy.ends.map(({ name, value }) => [name, value]),
    );
    expect(effects).toHaveLength(new Set(effects).size);
  });
});

test('the manual shows every row with a lease or another result than an equal one', () => {
  const page = readFileSync(new URL('../../../docs/guarantees.md', import.meta.url), 'utf8');
  const results = {
    equal: 'Equal',
    names: 'Names the machine',
    'equal, or names if started': 'Equal, or names the machine if the call had started',
  };
  const exceptions = rows.filter(({ result, leaseMs }) => result !== 'equal' || leaseMs);
  const lines = exceptions.map(
    ({ operation, victim, result, leaseMs }) =>
      `| ${operation} | ${victim} | ${results[result]} | ${leaseMs ? `${leaseMs / 1_000} s ` : ''}|`,
  );
  expect(page).toContain(lines.join('\n'));
});
