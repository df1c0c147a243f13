/** Who is connected with whom among one's own agents, by their numbers. */
import type { RandomStream } from '../clock/random.ts';
import { type Field, integer, optional, required, share } from '../scenario/shape.ts';

export type TopologySettings =
  | { readonly kind: 'all' }
  /** The nearest on a ring, as many on each side. */
  | { readonly kind: 'ring'; readonly neighbours: number }
  /** Rows and columns of a square whose edges meet, four neighbours each. */
  | { readonly kind: 'grid' }
  /** A ring with this share of its edges rewired at random. @see Watts and Strogatz 1998 */
  | { readonly kind: 'small-world'; readonly neighbours: number; readonly rewiredShare: number }
  /** Preferential attachment: each new agent links to `neighbours` others. @see Barabási and Albert 1999 */
  | { readonly kind: 'scale-free'; readonly neighbours: number }
  /** A random graph with a mean degree of `neighbours`. @see Erdős and Rényi 1959 */
  | { readonly kind: 'random'; readonly neighbours: number };

const neighbours = required(integer(1, 1_000));
/** Each kind accepts and ignores the keys of the others, so that a sweep can vary only the kind. */
const unused = { neighbours: optional(neighbours.shape), rewiredShare: optional(share) };

export const topologyField: Field = {
  ...optional({
    type: 'cases',
    cases: {
      all: unused,
      ring: { ...unused, neighbours },
      grid: unused,
      'small-world': { neighbours, rewiredShare: required(share) },
      'scale-free': { ...unused, neighbours },
      random: { ...unused, neighbours },
    },
  }),
  note: 'whom `context.neighbours()` names: all, or those of a ring, grid, small-world, scale-free or random graph',
};

/** By agent, in ascending order; `undefined` for all others. */
export function connectAgents(
  topology: TopologySettings,
  agentCount: number,
  random: RandomStream,
): readonly (readonly number[])[] | undefined {
  if (topology.kind === 'all') return undefined;
  const sets = Array.from({ length: agentCount }, () => new Set<number>());
  const join = (a: number, b: number) => {
    if (a === b || sets[a]!.has(b)) return false;
    sets[a]!.add(b);
    sets[b]!.add(a);
    return true;
  };
  connect(topology, agentCount, random, join);
  return sets.map((set) => [...set].sort((a, b) => a - b));
}

type Join = (a: number, b: number) => boolean;

function connect(
  topology: Exclude<TopologySettings, { kind: 'all' }>,
  agentCount: number,
  random: RandomStream,
  join: Join,
): void {
  switch (topology.kind) {
    case 'ring':
      return connectRing(topology.neighbours, agentCount, join);
    case 'grid':
      return connectGrid(agentCount, join);
    case 'small-world':
      return connectRing(topology.neighbours, agentCount, (a, b) => {
        const to = random.unit() < topology.rewiredShare ? random.below(agentCount) : b;
        return join(a, to) || join(a, b);
      });
    case 'scale-free':
      return connectScaleFree(topology.neighbours, agentCount, random, join);
    case 'random': {
      const most = (agentCount * (agentCount - 1)) / 2;
      const lineCount = Math.min(most, Math.round((agentCount * topology.neighbours) / 2));
      for (let made = 0; made < lineCount; )
        if (join(random.below(agentCount), random.below(agentCount))) made++;
    }
  }
}

/** An odd number has one more ahead than behind, which makes it even on average. */
function connectRing(neighbourCount: number, agentCount: number, join: Join): void {
  for (let agent = 0; agent < agentCount; agent++)
    for (let step = 1; step <= Math.ceil(neighbourCount / 2); step++)
      join(agent, (agent + step) % agentCount);
}

function connectGrid(agentCount: number, join: Join): void {
  const width = Math.max(1, Math.round(Math.sqrt(agentCount)));
  for (let agent = 0; agent < agentCount; agent++) {
    const row = agent - (agent % width);
    join(agent, row + ((agent + 1 - row) % Math.min(width, agentCount - row)));
    join(agent, agent + width < agentCount ? agent + width : agent % width);
  }
}

function connectScaleFree(newLines: number, agentCount: number, random: RandomStream, join: Join): void {
  /** Lists each agent once per edge, so that a uniform draw is proportional to degree. */
  const ends: number[] = [];
  for (let agent = 1; agent < agentCount; agent++) {
    const wanted = Math.min(newLines, agent);
    for (let made = 0; made < wanted; ) {
      const other = agent <= newLines ? made : ends[random.below(ends.length)]!;
      if (!join(agent, other)) continue;
      ends.push(agent, other);
      made++;
    }
  }
}
