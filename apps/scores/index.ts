/** Scores replies and batches, and compares versions. It needs Node.js. */
export type { EvalCase } from './cases.ts';
export { type Accuracy, compareScorePairs, compareScores } from './compare-scores.ts';
export { judgeBatches } from './judge-batches.ts';
export { readCases } from './read-cases.ts';
export { type BatchScores, type ScoreBatchesInit, scoreBatches } from './score-batches.ts';
export { isRight, scoreReply } from './score-reply.ts';
