/**
 * Conflicts, settled where that is safe and escalated where it is not: resources by utility with compensation, aims,
 * priorities and facts by decision, urgency, evidence or an arbiter, packages by alternating offers, and queues in
 * which nobody starves.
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
export { type Clash, foreseeClashes, type PlannedUse } from './foresee-clashes.ts';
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
