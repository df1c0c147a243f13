/** Files that mostly measure pace or size, or simulate at length. `npm test` leaves them to `npm run test:long -- slow`; named on the command line they run. */
export const slowFiles = [
  'test/collaboration/volunteers.test.ts',
  'test/discovery/dht-simulation.test.ts',
  'test/discovery/dht.test.ts',
  'test/builtin-agents/mesh-pace.test.ts',
  'test/builtin-agents/rosters.test.ts',
  'test/web-ui/pace.test.ts',
  'test/web-ui/take-part.test.ts',
  'test/replications/replications.test.ts',
  'test/sim-live/live-decisions.test.ts',
  'test/sim-peers/planted-bugs.test.ts',
  'test/sim/experiments.test.ts',
];
