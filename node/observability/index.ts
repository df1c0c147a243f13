/**
 * What a node gathers for those who watch it: a journal of jobs for its page, metrics of work, traces over OTLP, and a
 * word to a person when something waits. It only listens; nothing here changes what the mesh does.
 *
 *   const insight = await openInsight(parts, { name: 'lab-1', otlpUrl: 'http://127.0.0.1:4318' });
 */

export type { JobHead } from './job-journal.ts';
export { type JobNote, type Spent, sumSpent } from './job-note.ts';
export {
  checkObservabilitySettings,
  type Observability,
  type ObservabilitySettings,
  openObservability,
} from './observability.ts';
