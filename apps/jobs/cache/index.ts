/**
 * Learning from past jobs: the answer cache, job records in the knowledge graph, ratings that influence later teams,
 * and rounds on a disputed claim. See docs/asking.md.
 *
 *     const result = await askOrRecall(agent, { query, answers: createMemoryStore() });
 */

export { type AnswerAuthor, readMeshState } from './answer-authors.ts';
export { type BeliefInit, type BeliefResult, type Opinion, runBeliefRounds } from './belief-rounds.ts';
export { type AnswerStore, pruneAnswers, type Remembered } from './cached-answers.ts';
export type { RecallInit, SimilarAnswer } from './find-earlier.ts';
export type { GivenClaim } from './known-claims.ts';
export { type RatedJob, rateAnswer } from './rate-answer.ts';
export { keepAnswer, type RecalledResult, recallAnswer } from './recall-answer.ts';
export { recordJob } from './record-job.ts';
export { reportRequest } from './report-request.ts';
