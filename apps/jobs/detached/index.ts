/** Detached jobs, which outlive their requester. They are tasks of the queue `@jobs`, run by the nodes' job runners. */
export { awaitDetached, createDetachedRunner } from './detached-runner.ts';
export { type CarryJobsInit, carryJobs } from './job-runner.ts';
export {
  type DetachedProgress,
  deliveryMs,
  type JobEvent,
  type JobLine,
  type JobOrder,
  storeJobResult,
} from './job-schemas.ts';
export { type Jobs, openJobs, type StartJobInit } from './open-jobs.ts';
