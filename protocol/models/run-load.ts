/** How the LLM calls of one stored run fare at the shared models. A batch finds its concurrency from it. */
import * as z from 'zod';

const count = z.number().min(0);

export const runLoadSchema = z.object({
  /** Its calls that have a slot now, and those that wait for one. A call may wait at several servers. */
  running: count,
  waiting: count,
  /** So far: its calls that have got a slot, those of them that had to wait, and those that a provider's rate has held up. */
  granted: count,
  waited: count,
  limited: count,
  /** Of all servers of the models that it has called. */
  slots: count,
  /** One of those servers is a provider's. */
  isHosted: z.boolean(),
});
export type RunLoad = z.infer<typeof runLoadSchema>;

export const runLoadPath = '/shared-models/load';
