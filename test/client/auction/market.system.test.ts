/**
 * The auction nearly equals a dispatcher that knows everything. The long tier runs five seeds of each load, and
 * `LLM_TRACE` names a CSV file of Azure's LLM inference trace.
 */
import { beforeEach, expect, test, vi } from 'vitest';
import { auction, type PoolInit, route } from './model-pool.ts';
import { serveWorkload } from './serve-workload.ts';
import {
  dispatch,
  findGoodput,
  type LoadInit,
  makeWorkload,
  range,
  summarize,
  type Times,
} from './workload.ts';

beforeEach(() => void vi.spyOn(console, 'warn').mockReturnValue());

const isLong = process.env.AMPMESH_TEST_TIER === 'long';
const seeds = range(isLong ? 5 : 1, (at) => 101 + at);
const trace = process.env.LLM_TRACE;

async function measure(serve: (seed: number) => Times | Promise<Times>) {
  const times = [];
  for (const seed of seeds) times.push(...(await serve(seed)));
  return summarize(times);
}

function print(name: string, ways: Record<string, ReturnType<typeof summarize>>): void {
  const cells = Object.entries(ways).map(
    ([way, measured]) => `${way} ${(measured.meanMs / 1_000).toFixed(1)} s, ${measured.failedCount} failed`,
  );
  console.log(`${name}: ${cells.join('; ')}`);
}

const loads: Record<string, Omit<LoadInit, 'seed'> & { readonly bidsBySpeed?: boolean }> = {
  '90 % load': { load: 0.9, jobCount: 100 },
  'bursts at 30 %': { load: 0.3, jobCount: 60, burst: 10, bidsBySpeed: true },
  ...(isLong && {
    '70 % load': { load: 0.7, jobCount: 40 },
    'bursts at 70 %': { load: 0.7, jobCount: 60, burst: 10 },
    'four parts at 70 %': { load: 0.7, jobCount: 50, partCount: 4 },
  }),
  ...(trace && { 'the trace at 90 %': { load: 0.9, jobCount: 100, trace } }),
};

test.each(Object.entries(loads))('%s', async (name, init) => {
  const workloadOf = (seed: number) => makeWorkload({ ...init, seed });
  const clairvoyant = await measure((seed) => dispatch('clairvoyant', workloadOf(seed)));
  const queue = await measure((seed) => dispatch('queue', workloadOf(seed)));
  const tried = await measure((seed) => serveWorkload(workloadOf(seed), { ...init, seed, isTried: true }));
  const untried = await measure((seed) => serveWorkload(workloadOf(seed), { ...init, seed, isTried: false }));
  print(name, { clairvoyant, queue, tried, untried });

  const bestMs = Math.min(clairvoyant.meanMs, queue.meanMs);
  expect(tried.meanMs / bestMs).toBeLessThanOrEqual(1.25);
  expect(untried.meanMs / bestMs).toBeLessThanOrEqual(1.5);
  expect([tried.failedCount, untried.failedCount]).toEqual([0, 0]);
});

const overloadSeeds = seeds.map((seed) => seed + 100);

test.each(overloadSeeds)(
  'at threefold overload, the goodput is at least 0.9, with the seed %i',
  async (seed) => {
    const workload = makeWorkload({ seed, load: 3, jobCount: 400, isEven: true, timeoutMs: 20_000 });
    const goodput = findGoodput(workload, await serveWorkload(workload, { seed, isTried: false }));
    console.log(
      `goodput: auction ${goodput.toFixed(2)}, queue ${findGoodput(workload, dispatch('queue', workload)).toFixed(2)}`,
    );
    expect(goodput).toBeGreaterThanOrEqual(0.9);
  },
);

const pools: Record<string, Omit<PoolInit, 'seed'>> = {
  'four models, busy': { modelCount: 4, gapMs: 900 },
  ...(isLong && {
    'four models': { modelCount: 4, gapMs: 2_000 },
    'four models, shifting': { modelCount: 4, gapMs: 900, shifts: true },
    'nine models': { modelCount: 9, gapMs: 2_500 },
  }),
};

test.each(Object.entries(pools))('six workers, %s', async (name, init) => {
  const earliest = await measure((seed) => route('earliest', { ...init, seed }));
  const hash = await measure((seed) => route('hash', { ...init, seed }));
  const queue = await measure((seed) => route('queue', { ...init, seed }));
  const confidence = await measure((seed) => auction('confidence', { ...init, seed }));
  const time = await measure((seed) => auction('time', { ...init, seed }));
  print(name, { earliest, hash, queue, confidence, time });

  const worstMs = Math.max(confidence.meanMs, time.meanMs);
  expect(worstMs).toBeLessThan(queue.meanMs);
  // A bid knows the present model, but not the one that the bidder's queue will leave.
  if (init.modelCount > 6) return;

  expect(worstMs).toBeLessThanOrEqual(Math.min(1.25 * earliest.meanMs, queue.meanMs / 3));
  expect([confidence.failedCount, time.failedCount]).toEqual([0, 0]);
});
