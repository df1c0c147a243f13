/**
 * Swarm search: agents on many nodes improve one candidate, with no leader. Attempts, bids and verdicts are claims in the
 * knowledge graph, and traces steer the workers. Start reading at `member.ts`. See docs/swarm.md.
 *
 * @example
 * const swarm = await startSwarm(agent, shortestTour, { data: cities, start: [...cities.keys()], attempts: 500 });
 * const { best } = await runSwarm(swarm, shortestTour, { workers: [antWorker()] });
 */
export type { ParentOption, ParentRule } from './choose.ts';
export type { Comparison } from './compare.ts';
export type { Entry, SwarmTerms } from './entries.ts';
export { helpWith, joinSwarms, watchSwarms } from './join-swarms.ts';
export { readTrails } from './make-attempts.ts';
export { measureGain } from './measure.ts';

export { runSwarm, type SwarmResult } from './run-swarm.ts';
export { openRuns } from './runs.ts';
export { showChange } from './show-change.ts';
export { continueSwarm, measureStart, publishSwarm, type SwarmInit, startSwarm } from './start-swarm.ts';
export { listSwarms, Swarm } from './swarm.ts';
export { type Attempt, isRejected, SwarmView } from './swarm-view.ts';
export type {
  Assignment,
  AttemptContext,
  Proposal,
  ScoreContext,
  SwarmProblem,
  SwarmWorker,
  Trail,
} from './types.ts';
export { antWorker } from './workers/ant-colony.ts';
export { particleWorker } from './workers/particle-swarm.ts';
export { type Cities, distanceIn, isTour, shortestTour } from './workers/tours.ts';
