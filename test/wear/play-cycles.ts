/** Plays N life cycles and then 3N more, lets each round expire, and compares what the processes hold. */
import { expect } from 'vitest';
import { until } from '../harness/nodes.ts';
import { openNodeCycles, readLink } from './node-cycles.ts';
import { repeat } from './repeat.ts';
import { createCertificate, createWatchedMesh, type Language, type Outcomes } from './watched-mesh.ts';

/** By name: N, how many run at once, and the outcome of each. */
export type Cycles = Record<string, readonly [count: number, atOnce: number, outcome: RegExp]>;

export interface WearInit {
  readonly cycles: Cycles;
  readonly language: Language;
  readonly settings?: readonly string[];
  /** The jumps in time after each round. */
  readonly jumpsMs: readonly number[];
}

/** At these sizes, caches and the list of absent agents are still filling. */
const growthMax: Record<string, number> = {
  heap: 5_000_000,
  external: 3_000_000,
  series: 150,
  files: 15,
  timers: 20,
  descriptors: 3,
  children: 0,
};
/** The collections that have grown by more entries are printed. */
const listedGrowthMin = 12;

export async function playCycles({ cycles, language, settings, jumpsMs }: WearInit) {
  const mesh = createWatchedMesh(settings);
  const certificate = await createCertificate(mesh.folder);
  const near = await mesh.up('near', undefined, [`tlsCert=${certificate}`, `tlsKey=${certificate}`]);
  const far = await mesh.up('far', readLink(await near.run('invite')));
  const [, runInCaller] = await Promise.all([
    mesh.startAgent('worker', far, language),
    mesh.startAgent('caller', near, language),
  ]);
  const nodeCycles: Record<string, () => Promise<unknown>> = openNodeCycles(mesh, [near, far], certificate);
  const untilCallable = () => until(async () => (await runInCaller('call', 1, 1)).ok === 1);

  async function playRound(factor: number) {
    await untilCallable();
    for (const [name, [count, atOnce, expected]] of Object.entries(cycles)) {
      const cycle = nodeCycles[name];
      const outcomes: Outcomes = await (cycle
        ? repeat(factor * count, atOnce, cycle)
        : runInCaller(name, factor * count, atOnce));
      expect
        .soft(Object.keys(outcomes), name)
        .toEqual(Object.keys(outcomes).map(() => expect.stringMatching(expected)));
    }

    for (const ms of jumpsMs) await mesh.age(ms);
    await untilCallable();
    return mesh.sampleAll();
  }

  const before = await playRound(1);
  const after = await playRound(3);
  for (const [name, { totals, entries }] of after) {
    const earlier = before.get(name)!;
    const growth = Object.entries(totals).map(([key, value]) => [key, value - earlier.totals[key]!] as const);
    for (const [key, more] of growth)
      expect.soft(more, `${key} of ${name}`).toBeLessThanOrEqual(growthMax[key]!);

    const grown = Object.entries(entries)
      .map(([shape, size]) => ({ shape, size, more: size - (earlier.entries[shape] ?? 0) }))
      .filter(({ more }) => more > listedGrowthMin);
    console.log(name, Object.fromEntries(growth));
    console.table(grown.sort((a, b) => b.more - a.more));
  }
}
