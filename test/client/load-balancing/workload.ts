/** Seeded arrivals of calls at workers with one place each, and a central queue that serves the same arrivals. */
import { createRandom } from '../../../sim/clock/random.ts';
import { range, sum } from '../auction/workload.ts';

export interface PoolLoad {
  readonly workerCount: number;
  readonly callerCount: number;
  readonly callCount: number;
  readonly meanMs: number;
  /** The arriving work as a share of the capacity. */
  readonly load: number;
  readonly roundTripMs: number;
  /** The fastest worker is this many times as fast as the slowest. */
  readonly spread: number;
  /** All calls have the same size. By default, sizes are exponential. */
  readonly isFixed?: boolean;
}

export interface Arrival {
  readonly atMs: number;
  readonly caller: number;
  /** Its time at the speed 1. */
  readonly sizeMs: number;
}

export function listSpeeds({ workerCount, spread }: PoolLoad): number[] {
  return range(workerCount, (at) => spread ** (0.5 - at / (workerCount - 1)));
}

export function drawArrivals(load: PoolLoad, seed: number): Arrival[] {
  const next = createRandom(seed);
  const exponential = () => -Math.log(1 - next());
  const drawn = range(load.callCount, () => ({ gap: exponential(), size: load.isFixed ? 1 : exponential() }));

  const totalMs = load.meanMs * load.callCount;
  const scale = totalMs / sum(drawn.map(({ size }) => size));
  const stretch = totalMs / (load.load * sum(listSpeeds(load))) / sum(drawn.map(({ gap }) => gap));

  let atMs = 0;
  return drawn.map(({ gap, size }, at) => {
    atMs += gap * stretch;
    return { atMs: Math.round(atMs), caller: at % load.callerCount, sizeMs: Math.ceil(size * scale) };
  });
}

/** The time of each call in one queue that gives it to any free worker at once. A call pays one round trip. */
export function serveCentrally(load: PoolLoad, arrivals: readonly Arrival[], seed: number): number[] {
  const next = createRandom(seed + 1);
  const workers = listSpeeds(load).map((speed) => ({ speed, freeAt: 0 }));

  return arrivals.map(({ atMs, sizeMs }) => {
    const startsAt = Math.max(atMs, Math.min(...workers.map(({ freeAt }) => freeAt)));
    const free = workers.filter(({ freeAt }) => freeAt <= startsAt);
    const worker = free[Math.floor(next() * free.length)]!;
    worker.freeAt = startsAt + sizeMs / worker.speed;
    return worker.freeAt - atMs + load.roundTripMs;
  });
}

export const mean = (values: readonly number[]) => sum(values) / values.length;
