/** Jobs that outlive whoever asked: tasks of the queue `@jobs`, which nodes carry. */
export { type CarryJobsInit, carryJobs } from './job-runner.ts';
export {
  type DetachedProgress,
  deliveryMs,
  type JobLine,
  type JobOrder,
  storeJobResult,
} from './job-schemas.ts';
export { type Jobs, openJobs, type StartJobInit } from './open-jobs.ts';
