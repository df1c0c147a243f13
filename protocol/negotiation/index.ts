/**
 * Conflict resolution, with escalation when it is not safe to decide. Resources are allocated by utility with
 * compensation. Goals, priorities and facts are settled by vote, urgency, evidence or an arbiter. There is also
 * alternating-offer bargaining and a starvation-free queue.
 *
 * @example
 * settleConflict({ kind: 'information', opinions }); // { settled: true, by: 'evidence', option, confidence: 0.93 }
 */
export {
  type BargainerEffect,
  type BargainerInit,
  type BargainerInput,
  createBargainer,
  type Package,
} from './alternate-offers.ts';
export { type Clash, type PlannedUse, predictClashes } from './predict-clashes.ts';
export {
  agingPerMs,
  createResourceQueue,
  type QueueEffect,
  type QueueInput,
  type ResourceQueueInit,
  utilityMax,
} from './resource-queue.ts';
export { type Conflict, type ConflictOpinion, settleConflict } from './settle-conflict.ts';
export { shareResource } from './share-resource.ts';
