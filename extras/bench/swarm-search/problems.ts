/** The problems of the benchmark: TSPLIB tours, and circles in the unit square. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  antWorker,
  type Cities,
  distanceIn,
  particleWorker,
  type SwarmProblem,
  type SwarmWorker,
  shortestTour,
  type Vector,
} from '../../../apps/swarm/client/index.ts';
import { AmpError } from '../../../protocol/errors.ts';

export interface Instance {
  readonly name: string;
  readonly problem: SwarmProblem;
  readonly data: unknown;
  readonly start: unknown;
  createWorker(): SwarmWorker;
}

/** Always goes to the nearest unvisited city. */
export function findGreedyTour(cities: Cities): number[] {
  const distance = distanceIn(cities);
  const left = new Set(cities.keys());
  const tour: number[] = [];
  while (left.size > 0) {
    const here = tour.at(-1) ?? 0;
    tour.push(left.values().reduce((a, b) => (distance(here, b) < distance(here, a) ? b : a)));
    left.delete(tour.at(-1)!);
  }
  return tour;
}

export const toTourInstance = (name: string, data: Cities): Instance => ({
  name,
  data,
  problem: shortestTour,
  start: findGreedyTour(data),
  createWorker: antWorker,
});

/** Distances are not rounded, so lengths differ slightly from TSPLIB's. @throws AmpError AMP-1590 */
export function readTours(folder: string): Instance[] {
  const names = existsSync(folder) ? readdirSync(folder).filter((name) => name.endsWith('.tsp')) : [];
  if (names.length === 0) throw new AmpError('AMP-1590', `${folder} has no TSPLIB file (*.tsp).`);
  return names.map((name) => {
    const [head = '', body = ''] = readFileSync(join(folder, name), 'utf8').split('NODE_COORD_SECTION');
    const cities = Array.from(
      body.matchAll(/^ *\d+\s+(\S+)\s+(\S+)/gm),
      ([, x, y]) => [Number(x), Number(y)] as const,
    );
    if (!head.includes('EUC_2D') || cities.length !== Number(/DIMENSION\D+(\d+)/.exec(head)?.[1]))
      throw new AmpError('AMP-1590', `${name} is not a complete TSPLIB file of the type EUC_2D.`);
    return toTourInstance(name.slice(0, -4), cities);
  });
}

const gapOf = (v: Vector, a: number, b: number) =>
  Math.sqrt((v[a]! - v[b]!) ** 2 + (v[a + 1]! - v[b + 1]!) ** 2);

/** The largest radius of the circle at index `a` that overlaps nothing. Each circle is x, y and radius. */
function findRoom(v: Vector, a: number): number {
  let room = Math.min(v[a]!, v[a + 1]!, 1 - v[a]!, 1 - v[a + 1]!);
  for (let b = 0; b < v.length; b += 3) if (b !== a) room = Math.min(room, gapOf(v, a, b) - v[b + 2]!);
  return room;
}

/** Inflates the circles with falling pressure while overlaps push them apart, and then removes the last overlaps. */
function relax(v: number[]): number[] {
  const speed = new Float64Array(v.length);
  const push = (at: number, force: number) => {
    speed[at]! += 0.15 * force;
  };
  for (let pressure = 0.03; pressure > 1e-5; pressure *= 0.985) {
    for (let a = 0; a < v.length; a += 3) {
      push(a + 2, pressure);
      for (let at = a; at < a + 2; at += 1) {
        const low = Math.max(0, v[a + 2]! - v[at]!);
        const high = Math.max(0, v[a + 2]! + v[at]! - 1);
        push(at, low - high);
        push(a + 2, -low - high);
      }
      for (let b = 0; b < a; b += 3) {
        const gap = gapOf(v, a, b) || 1e-9;
        const overlap = v[a + 2]! + v[b + 2]! - gap;
        for (let axis = 0; overlap > 0 && axis < 3; axis += 1) {
          const force = axis === 2 ? -overlap : (overlap * (v[a + axis]! - v[b + axis]!)) / gap;
          push(a + axis, force);
          push(b + axis, axis === 2 ? force : -force);
        }
      }
    }
    for (let at = 0; at < v.length; at += 1) {
      v[at] = Math.min(1, Math.max(0, v[at]! + speed[at]!));
      speed[at]! *= 0.9;
    }
  }
  for (let a = 0; a < v.length; a += 3) v[a + 2] = Math.max(0, findRoom(v, a) - 1e-12);
  return v;
}

/** Maximizes the sum of the radii, starting from a grid. */
export function createPacking(count: number): Instance {
  const side = Math.ceil(Math.sqrt(count));
  const start = Array.from({ length: count }, (_, at) =>
    [(at % side) + 0.5, Math.floor(at / side) + 0.5, 0.499].map((one) => one / side),
  ).flat();
  const problem: SwarmProblem<Vector> = {
    name: `circles-${count}`,
    goal: 'maximize',
    exact: true,
    score(v) {
      const radii = v.filter((_, at) => at % 3 === 2);
      if (
        v.length !== 3 * count ||
        !radii.every((radius, at) => radius >= 0 && radius <= findRoom(v, 3 * at))
      )
        throw new Error('The circles overlap, or leave the square.');
      return radii.reduce((sum, radius) => sum + radius);
    },
  };
  const bounds = start.map((_, at) => [0, at % 3 === 2 ? 1 / side : 1] as const);
  return {
    name: problem.name,
    problem,
    data: null,
    start,
    createWorker: () => particleWorker({ bounds, refine: relax }),
  };
}
