import { parseEnvironment, qualifyQueue } from '../../protocol/identity/environment.ts';

/** The queue that a command's argument means. Like a program, a command follows `AMPMESH_ENVIRONMENT`. */
export const readQueueName = (given: string) =>
  qualifyQueue(given, parseEnvironment(process.env.AMPMESH_ENVIRONMENT));
