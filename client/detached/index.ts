/** Detached jobs, which outlive their requester. They are tasks of the queue `@jobs`, run by the nodes' job runners. */
export { type CarryJobsInit, carryJobs } from './job-runner.ts';
export {
  type DetachedProgress,
  deliveryMs,
  type JobLine,
  type JobOrder,
  storeJobResult,
} from './job-schemas.ts';
export { type Jobs, openJobs, type StartJobInit } from './open-jobs.ts';
export { listenToDraft } from './relay-draft.ts';
