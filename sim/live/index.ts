/**
 * Live mode: gossip and decisions on real libp2p nodes in worker processes, a scenario's link delays added to their
 * connections.
 *
 * @example
 * const run = await runLiveGossip(plan, { workerCount: 2 });
 * console.log(run.sends / run.deliveries.length);
 */
export {
  answerAsMember,
  askerOf,
  checkDecisionPlan,
  countDecisions,
  crashingMember,
  type DecisionPlan,
  type DecisionSituation,
  decisionLimitMs,
  decisionSituations,
  type HeardDecision,
  meanLinkMs,
  newsLimitMs,
  questionOf,
  readDecision,
  silenceFirstProposer,
  warmUpCount,
} from './decision-plan.ts';
export { startLinkedMesh } from './linked-mesh.ts';
export { type LiveDecisions, type LiveDecisionsInit, runLiveDecisions } from './live-decisions.ts';
export {
  type GossipDelivery,
  type LiveGossipInit,
  type LiveGossipRun,
  runLiveGossip,
} from './live-gossip.ts';
export type { LiveLateness } from './live-lateness.ts';
export { measureLiveRun } from './live-metrics.ts';
export type { LivePlan } from './live-plan.ts';
