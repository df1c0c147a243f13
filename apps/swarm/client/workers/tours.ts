/** The travelling salesman problem, and the operations on tours that an ant uses. */
import type { SwarmProblem } from '../types.ts';

export type Cities = readonly (readonly [x: number, y: number])[];
/** Each city's index once. */
export type Tour = readonly number[];
export type Distance = (from: number, to: number) => number;

/** Differences below this are rounding errors. */
const epsilon = 1e-9;

export const shortestTour: SwarmProblem<Tour, Cities> = {
  name: 'shortest-tour',
  goal: 'minimize',
  exact: true,
  score(tour, cities) {
    if (!isTour(tour, cities.length)) throw new Error('A tour must visit each city once.');
    const distance = distanceIn(cities);
    // In a fixed order, so that a rotated tour has exactly the same length.
    return (
      linksOf(tour).reduce((sum, [a, b], city) => sum + (distance(city, a!) + distance(city, b!)), 0) / 2
    );
  },
};

export function distanceIn(cities: Cities): Distance {
  return (a, b) => Math.sqrt((cities[a]![0] - cities[b]![0]) ** 2 + (cities[a]![1] - cities[b]![1]) ** 2);
}

export function isTour(tour: unknown, count: number): tour is Tour {
  return (
    Array.isArray(tour) &&
    tour.length === count &&
    new Set(tour).size === count &&
    tour.every((city) => Number.isInteger(city) && city >= 0 && city < count)
  );
}

/** Each city's two neighbours in the tour. */
export function linksOf(tour: Tour): number[][] {
  const links = new Array<number[]>(tour.length);
  tour.forEach((city, at) => {
    links[city] = [tour.at(at - 1)!, tour[(at + 1) % tour.length]!];
  });
  return links;
}

/**
 * Takes over each connected group of differing edges in which `other` is shorter, if a single tour results. This is a
 * partition crossover.
 */
export function crossTours(tour: Tour, other: readonly number[][], distance: Distance): Tour {
  let result = tour;
  let links = linksOf(tour);
  const seen = new Set<number>();
  for (const first of tour) {
    if (seen.has(first) || links[first]!.every((next) => other[first]!.includes(next))) continue;
    const group = new Set([first]);
    let saving = 0;
    for (const city of group) {
      seen.add(city);
      for (const next of [...links[city]!, ...other[city]!]) {
        const sign = Number(links[city]!.includes(next)) - Number(other[city]!.includes(next));
        saving += sign * distance(city, next);
        if (sign !== 0) group.add(next);
      }
    }
    if (saving <= epsilon) continue;
    const mixed = links.map((own, city) => (group.has(city) ? other[city]! : own));
    const path = [first];
    for (
      let city = mixed[first]![0]!;
      city !== first;
      city = mixed[city]!.find((next) => next !== path.at(-2))!
    ) {
      path.push(city);
    }
    if (path.length === tour.length) {
      result = path;
      links = mixed;
    }
  }
  return result;
}

/** 2-opt in place, from the cities in `active` outwards. `nearest` has each city's nearest others, the nearest first. */
export function untangle(
  tour: number[],
  active: Set<number>,
  nearest: readonly Tour[],
  distance: Distance,
): void {
  const places = new Array<number>(tour.length);
  for (const [at, city] of tour.entries()) places[city] = at;
  const beside = (city: number, step: number) => tour.at((places[city]! + step) % tour.length)!;
  for (const a of active) {
    active.delete(a);
    for (const step of [1, -1]) {
      const b = beside(a, step);
      const c = nearest[a]!.find(
        (other) =>
          distance(a, b) + distance(other, beside(other, step)) >
          (distance(a, other) + distance(b, beside(other, step))) * (1 + epsilon),
      );
      if (c === undefined) continue;
      const d = beside(c, step);
      const ends = (step === 1 ? [a, c] : [b, d]).map((city) => places[city]!);
      for (let low = Math.min(...ends) + 1, high = Math.max(...ends); low < high; low++, high--) {
        // biome-ignore lint/plugin/one-assignment: a swap
        [tour[low], tour[high]] = [tour[high]!, tour[low]!];
        places[tour[low]!] = low;
        places[tour[high]!] = high;
      }
      active.add(a).add(b).add(c).add(d);
    }
  }
}
