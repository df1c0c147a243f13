/**
 * A population-based ant colony for tours. The pheromone on an edge is its share of the swarm's best tours. An ant takes
 * over their shorter parts, and rebuilds the tour in one region, which the traces choose.
 */
import { drawIndex } from '../choose.ts';
import type { SwarmWorker } from '../types.ts';
import { type Cities, crossTours, distanceIn, isTour, linksOf, type Tour, untangle } from './tours.ts';

const regionsMax = 64;
const neighbourCount = 10;
const maps = new WeakMap<Cities, ReturnType<typeof survey>>();

function survey(cities: Cities) {
  const distance = distanceIn(cities);
  const all = [...cities.keys()];
  const nearest = all.map((city) =>
    all
      .filter((other) => other !== city)
      .sort((a, b) => distance(city, a) - distance(city, b))
      .slice(0, neighbourCount),
  );
  // Halving along the longer side gives regions with equal numbers of cities.
  const regions = [all];
  while (regions.length < regionsMax && regions[0]!.length > 4) {
    const region = regions.shift()!;
    const extent = (axis: 0 | 1) =>
      Math.max(...region.map((other) => cities[other]![axis])) -
      Math.min(...region.map((other) => cities[other]![axis]));
    const axis = extent(0) > extent(1) ? 0 : 1;
    region.sort((a, b) => cities[a]![axis] - cities[b]![axis]);
    regions.push(region.splice(region.length >> 1), region);
  }
  return { distance, nearest, regions: new Map(regions.map((region, at) => [`region ${at + 1}`, region])) };
}

const mapOf = (cities: Cities) => maps.get(cities) ?? maps.set(cities, survey(cities)).get(cities)!;

/** One ant, for the problem `shortestTour`. */
export function antWorker(): SwarmWorker<Tour, Cities> {
  return {
    directions: (cities) => [...mapOf(cities).regions.keys()],
    propose({ data: cities, parent, best, direction, random }) {
      const { distance, nearest, regions } = mapOf(cities);
      const colony = best
        .filter(({ candidate }) => isTour(candidate, cities.length))
        .map(({ id, candidate }) => ({ id, links: linksOf(candidate) }));
      const parents: string[] = [];
      let tour = parent.candidate;
      for (const { id, links } of colony) {
        const crossed = crossTours(tour, links, distance);
        if (crossed !== tour) parents.push(id);
        tour = crossed;
      }
      // Cutting the tour after each city near the centre leaves paths, which the ant joins in a new order.
      const region = regions.get(direction!)!;
      const centre = region[Math.floor(random() * region.length)]!;
      const cuts = new Set([centre, ...nearest[centre]!, ...region]);
      const from = tour.indexOf(centre) + 1;
      const paths: number[][] = [[]];
      for (const city of [...tour.slice(from), ...tour.slice(0, from)]) {
        paths.at(-1)!.push(city);
        if (cuts.has(city) && city !== centre) paths.push([]);
      }
      const listEnds = () => paths.flatMap((path) => [path[0]!, path.at(-1)!]);
      const active = new Set(listEnds());
      const walk = paths.shift()!;
      while (paths.length > 0) {
        const here = walk.at(-1)!;
        const pheromone = (city: number) =>
          1 + colony.filter(({ links }) => links[here]!.includes(city)).length / colony.length;
        const end = drawIndex(
          listEnds().map((city) => pheromone(city) / (distance(here, city) + 1e-12) ** 2),
          random,
        );
        const path = paths.splice(end >> 1, 1)[0]!;
        walk.push(...(end % 2 === 0 ? path : path.reverse()));
      }
      untangle(walk, active, nearest, distance);
      return { candidate: walk, parents, idea: `Rebuild ${direction}` };
    },
  };
}
