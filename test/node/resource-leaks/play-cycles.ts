/** Plays N life cycles and then 3N more, lets each round expire, and compares what the processes hold. */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import { until } from '../../harness/nodes.ts';
import { bounds, findLimit } from './bounds.ts';
import type { Cycles } from './cycles.ts';
import { openNodeCycles, readLink } from './node-cycles.ts';
import { repeat } from './repeat.ts';
import {
  createCertificate,
  createWatchedMesh,
  type Language,
  type Outcomes,
  type Samples,
} from './watched-mesh.ts';

export interface WearInit {
  readonly cycles: Cycles;
  readonly language: Language;
  readonly settings?: readonly string[];
  /** Of each cycle's N. A smaller run leaves the heap out. @default 1 */
  readonly share?: number;
}

const hourMs = 3_600_000;
/** Past `keepHistoryDays`. The last jump lets the sweeps run that the earlier ones have made due. */
const jumpsMs = [0.2, 48, 24 * 31, 2].map((hours) => hours * hourMs);
/**
 * A sweep may need further jumps, and each jump starts some work. Short timers run in real time, so work can also end
 * after the month has passed, and its outcome then needs another. A leak stays however many jumps there are.
 */
const extraJumpsMs = [2, 2, 24 * 31, 2].map((hours) => hours * hourMs);
/** Each jump starts DHT requests, whose timers run in real time. */
const requestMsMax = 25_000;
/** Zod compiles the schemas that become hot, tables double their capacity, and buffers come in pools of 64 KiB. */
const memoryGrowthMax: Record<string, number> = { heap: 700_000, external: 600_000 };

export async function playCycles({ cycles, language, settings, share = 1 }: WearInit) {
  const mesh = createWatchedMesh(settings);
  const certificate = await createCertificate(mesh.folder);
  const near = await mesh.up('near', undefined, [`tlsCert=${certificate}`, `tlsKey=${certificate}`]);
  const far = await mesh.up('far', readLink(await near.run('invite', '--trusted')));
  const [, runInCaller] = await Promise.all([
    mesh.startAgent('worker', far, language),
    mesh.startAgent('caller', near, language),
  ]);
  const nodeCycles: Record<string, () => Promise<unknown>> = openNodeCycles(mesh, [near, far], certificate);
  const untilCallable = () => until(async () => (await runInCaller('call', 1, 1)).ok === 1);

  async function playRound(factor: number): Promise<Samples> {
    await untilCallable();
    for (const [name, [fullCount, atOnce, expected]] of Object.entries(cycles)) {
      const count = factor * Math.ceil(share * fullCount);
      const cycle = nodeCycles[name];
      const outcomes: Outcomes = await (cycle
        ? repeat(count, atOnce, cycle)
        : runInCaller(name, count, atOnce));
      if (process.env.V) console.log(new Date().toISOString().slice(11, 19), name, JSON.stringify(outcomes));
      expect
        .soft(Object.keys(outcomes), name)
        .toEqual(Object.keys(outcomes).map(() => expect.stringMatching(expected)));
    }
    for (const ms of jumpsMs) await mesh.age(ms);
    await untilCallable();
    return mesh.sampleAll();
  }

  async function weigh(trimmed?: readonly string[]): Promise<Samples> {
    const withHeap = share === 1;
    if (withHeap) await sleep(requestMsMax);
    return mesh.weighAll(withHeap, trimmed);
  }

  const before = await playRound(1);
  const bytesBefore = await weigh();
  let leaks = findLeaks(before, await playRound(3));
  // The last wait starts no requests, so it lets the timers of the others end.
  const waits = [...extraJumpsMs.map((ms) => () => mesh.age(ms)), () => sleep(requestMsMax)];
  for (const wait of waits) {
    if (leaks.size === 0) break;

    if (process.env.V) console.log([...leaks].join('\n'), '\n');
    await wait();
    const later = findLeaks(before, await mesh.sampleAll());
    leaks = new Map([...later].filter(([name]) => leaks.has(name)));
  }
  expect.soft(Object.fromEntries(leaks)).toEqual({});

  // With its bounded collections cut back to their earlier sizes, each process must have its earlier memory.
  for (const [name, bytes] of await weigh(Object.keys(bounds))) {
    for (const [kind, size] of Object.entries(bytes)) {
      const growth = size - bytesBefore.get(name)![kind]!;
      console.log(`The ${kind} memory of ${name} grew by ${growth} bytes.`);
      expect.soft(growth, `${kind} of ${name}`).toBeLessThanOrEqual(memoryGrowthMax[kind]!);
    }
  }
}

/** Describes each count that has grown without a bound, or beyond it. */
function findLeaks(before: Samples, after: Samples): ReadonlyMap<string, string> {
  const leaks = new Map<string, string>();
  for (const [holder, held] of after) {
    for (const [name, size] of Object.entries(held)) {
      const earlier = before.get(holder)![name] ?? 0;
      if (size > findLimit(name, earlier)) leaks.set(`${holder}: ${name}`, `grew from ${earlier} to ${size}`);
    }
  }
  return leaks;
}
