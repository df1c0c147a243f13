/** Jobs that outlive whoever asked: tasks of the queue `@jobs`, which nodes carry. */
export { type CarryJobsInit, carryJobs } from './carry-jobs.ts';
export {
  type DetachedProgress,
  deliveryMs,
  type JobLine,
  type JobOrder,
  storeJobResult,
} from './job-forms.ts';
export { type Jobs, openJobs, type StartJobInit } from './open-jobs.ts';
