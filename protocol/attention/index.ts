/**
 * Prioritisation for an agent: a bounded inbox ranked by relevance, and a list of unassigned work.
 *
 * @example
 *   const inbox = createAttention({ capacity: 128 });
 *   inbox.step({ type: 'noticed', id, relevance: scoreRelevance(text, facts, similarity), atMs });
 */
export { createAttention, scoreRelevance, type TextSimilarity } from './attention-machine.ts';
export {
  listClauses,
  listInstructions,
  listOrders,
  listSubrequests,
  mayBeCompound,
  strongFitMin,
} from './list-subrequests.ts';
export { listOpenWork, type OpenWork, volunteerDelayMs } from './open-work.ts';
export { wordSimilarity } from './word-similarity.ts';
