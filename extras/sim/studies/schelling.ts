// Schelling's model of segregation (1971). An agent with too few neighbours of its own group moves to a random empty cell.
import type { StepAgent } from 'ampmesh/client';

// The share of similar neighbours that an agent needs to stay.
export const settings = { homophily: 0.4 };

interface Resident extends StepAgent<Resident> {
  readonly group: number;
}

export default function makeAgent(index: number, _count: number, { homophily }: typeof settings): Resident {
  const group = index % 2;
  return {
    group,
    start: ({ measure }) => measure('group', group),
    step({ agentsNearby, emptyCell, moveTo, measure }) {
      const others = agentsNearby(1);
      const similar =
        others.reduce((count, other) => count + Number(other.group === group), 0) / (others.length || 1);
      measure('similar', similar);
      const cell = similar < homophily ? emptyCell() : undefined;
      if (cell !== undefined) moveTo(cell.x, cell.y);
    },
  };
}
