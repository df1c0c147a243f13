/**
 * What an agent attends to: a bounded inbox ranked by relevance, and the open work that nobody does.
 *
 * @example
 * const inbox = createAttention({ capacity: 128 });
 * inbox.step({ type: 'noticed', id, relevance: scoreRelevance(text, facts, similarity), atMs });
 */
export { createAttention, scoreRelevance, type TextSimilarity } from './attention-machine.ts';
export { listSubrequests } from './list-subrequests.ts';
export { listOpenWork, type OpenWork, volunteerDelayMs } from './open-work.ts';
export { wordSimilarity } from './word-similarity.ts';
