/** The graph of a scenario's agents: generated or read from an edge list. */
import { readFileSync } from 'node:fs';
import type { RandomStream } from '../clock/random.ts';
import { type Field, integer, optional, required, share, text } from '../scenario/shape.ts';
import { parseEdgeList } from './edge-list.ts';

export interface TopologySettings {
  /**
   * `grid` is a torus with four neighbours each. The others follow Watts and Strogatz 1998 (`small-world`), Barabási and
   * Albert 1999 (`scale-free`), and Erdős and Rényi 1959 (`random`).
   */
  readonly kind: 'all' | 'ring' | 'grid' | 'small-world' | 'scale-free' | 'random' | 'file';
  /** The mean number of neighbours. */
  readonly degree?: number;
  /** @deprecated Use `degree`. A scale-free graph gets twice this degree, and a ring rounds it up to an even one. */
  readonly neighbours?: number;
  readonly rewiredShare?: number;
  /** The edge list of `kind: file`. */
  readonly path?: string;
}

/** Each kind accepts and ignores the keys of the others, so that a sweep can vary only the kind. */
const keys = {
  degree: optional(integer(1, 1_000)),
  neighbours: optional(integer(1, 1_000)),
  rewiredShare: optional(share),
  path: optional(text),
};

export const topologyField: Field = {
  ...optional({
    type: 'cases',
    cases: {
      all: keys,
      ring: keys,
      grid: keys,
      'small-world': { ...keys, rewiredShare: required(share) },
      'scale-free': keys,
      random: keys,
      file: { ...keys, path: required(text) },
    },
  }),
  note: 'the graph that `context.neighbours()` returns: all, ring, grid, small-world, scale-free, random or file',
};

/** Returns what is wrong with the degree, if anything. */
export function findDegreeProblem({ kind, degree, neighbours }: TopologySettings): string | undefined {
  if (degree !== undefined && neighbours !== undefined) {
    return '`topology` has both `degree` and `neighbours`';
  }
  if (['all', 'grid', 'file'].includes(kind)) return undefined;
  if ((degree ?? neighbours) === undefined) return `\`topology.degree\` is missing for the kind ${kind}`;
  return kind === 'scale-free' && degree === 1 ? 'a scale-free graph has a degree of at least 2' : undefined;
}

/** The mean degree that the settings ask for, also through the deprecated `neighbours`. */
export function meanDegreeOf({ kind, degree, neighbours = 0 }: TopologySettings): number {
  if (kind === 'random') return degree ?? neighbours;
  return degree ?? 2 * (kind === 'scale-free' ? neighbours : Math.ceil(neighbours / 2));
}

/**
 * Returns the neighbours of each agent in ascending order, or `undefined` for a complete graph.
 * @throws AmpError AMP-1903 for an edge list that cannot be used
 */
export function connectAgents(
  topology: TopologySettings,
  agentCount: number,
  random: RandomStream,
  readFile: (path: string) => Uint8Array = (path) => readFileSync(path),
): readonly (readonly number[])[] | undefined {
  const { kind, rewiredShare = 0 } = topology;
  if (kind === 'all') return undefined;
  const degree = meanDegreeOf(topology);
  const sets = Array.from({ length: agentCount }, () => new Set<number>());
  const join: Join = (a, b) => {
    if (a === b || sets[a]!.has(b)) return false;
    sets[a]!.add(b);
    sets[b]!.add(a);
    return true;
  };
  const rewire: Join = (a, b) => {
    let isJoined = join(a, random.unit() < rewiredShare ? random.below(agentCount) : b) || join(a, b);
    // With the deprecated `neighbours`, a duplicate edge is dropped, which keeps released results the same.
    while (!isJoined && topology.degree !== undefined && sets[a]!.size < agentCount - 1) {
      isJoined = join(a, random.below(agentCount));
    }
    return isJoined;
  };
  if (kind === 'file') for (const [a, b] of parseEdgeList(topology.path!, agentCount, readFile)) join(a, b);
  else if (kind === 'grid') connectGrid(agentCount, join);
  else if (kind === 'scale-free') connectScaleFree(degree, agentCount, random, join);
  else if (kind === 'random') {
    const edgeCount = Math.min((agentCount * (agentCount - 1)) / 2, Math.round((agentCount * degree) / 2));
    for (let made = 0; made < edgeCount;) {
      if (join(random.below(agentCount), random.below(agentCount))) made++;
    }
  } else connectRing(degree, agentCount, kind === 'ring' ? join : rewire);
  return sets.map((set) => [...set].sort((a, b) => a - b));
}

type Join = (a: number, b: number) => boolean;

/** The edges that an agent adds. For an odd degree, every second agent adds one more. */
function countOwnEdges(degree: number, agent: number): number {
  return Math.floor((degree + (agent % 2)) / 2);
}

function connectRing(degree: number, agentCount: number, join: Join): void {
  for (let agent = 0; agent < agentCount; agent++) {
    for (let step = 1; step <= countOwnEdges(degree, agent); step++) join(agent, (agent + step) % agentCount);
  }
}

function connectGrid(agentCount: number, join: Join): void {
  const width = Math.max(1, Math.round(Math.sqrt(agentCount)));
  for (let agent = 0; agent < agentCount; agent++) {
    const row = agent - (agent % width);
    join(agent, row + ((agent + 1 - row) % Math.min(width, agentCount - row)));
    join(agent, agent + width < agentCount ? agent + width : agent % width);
  }
}

function connectScaleFree(degree: number, agentCount: number, random: RandomStream, join: Join): void {
  /** Lists each agent once per edge, so that a uniform draw is proportional to degree. */
  const ends: number[] = [];
  for (let agent = 1; agent < agentCount; agent++) {
    const wanted = Math.min(countOwnEdges(degree, agent), agent);
    for (let made = 0; made < wanted;) {
      const other = agent === wanted ? made : ends[random.below(ends.length)]!;
      if (!join(agent, other)) continue;
      ends.push(agent, other);
      made++;
    }
  }
}
