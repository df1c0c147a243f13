/** How a node gets and keeps its connections: dials, relays, signs of life, what neighbours tell of themselves, and what is wrong. */
export { keepLinks, type Links } from './keep-links.ts';
export { type Problem, problemKinds } from './link-problems.ts';
export type { NeighbourFacts, NodeCard } from './neighbours.ts';
