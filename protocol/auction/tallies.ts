/** The stored form of a requester's pass rates. */
import * as z from 'zod';
import * as f from '../message-fields.ts';

/** Further bidders count as newcomers, the least recently judged first. */
export const talliesMax = 256;

export const talliesForm = z
  .array(
    z.object({
      worker: f.name,
      /** The check had already refused this worker's result for the same part. */
      isRepeat: z.boolean(),
      passed: z.number().min(0),
      count: z.number().min(0),
    }),
  )
  .max(talliesMax);
export type Tally = z.infer<typeof talliesForm>[number];
