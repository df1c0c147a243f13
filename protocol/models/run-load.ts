/** How the LLM calls of one stored run fare at the shared models. A batch finds its concurrency from it. */
import * as z from 'zod';

const count = z.number().min(0);

export const runLoadSchema = z.object({
  /** The run's calls that have a slot now, and the calls that wait for a slot. A call may wait at several servers. */
  running: count,
  waiting: count,
  /** The run's calls that a provider's rate has held up so far. */
  limited: count,
  /** The free slots of all working servers of the models that it has called. */
  free: count,
  /** The servers of those models that do not answer. */
  down: count,
  /** The run has called shared models, and none of a provider. */
  isLocal: z.boolean(),
});
export type RunLoad = z.infer<typeof runLoadSchema>;

export const runLoadPath = '/shared-models/load';
