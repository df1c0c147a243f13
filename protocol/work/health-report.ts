/** What a node or a queue reports about sick workers. */
import type { Avoidance } from './worker-health.ts';

/** The node takes `track_work`, and answers the query `health`. */
export const healthFeature = 'health';

/** An item of the query `health`. Without a `reason`, the worker is not avoided now, but on trial after a bad result. */
export interface WorkerReport extends Partial<Avoidance> {
  /** The kind of work, such as a skill's name. */
  readonly kind: string;
  readonly agent: string;
  readonly name: string;
  readonly machine?: string | undefined;
}
