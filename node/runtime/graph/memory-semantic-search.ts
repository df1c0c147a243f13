/** Runs a query, after embedding its text if it is a search. */
import type { VectorSource } from '../../../discovery/vector-source.ts';
import type { DenseService } from '../discovery/index.ts';
import { askMemory } from './memory-answers.ts';
import { isSemantic, type MemoryAnswer, type MemoryQuestion } from './memory-queries.ts';
import type { MemorySpace } from './memory-space.ts';

export interface SemanticSearchComponents {
  readonly vectors: VectorSource;
  readonly dense?: DenseService | undefined;
}

/** Calls `done` once a query's embedding is ready or the model has timed out, or immediately if none is needed. */
export function prepareAnswer(
  space: MemorySpace,
  question: MemoryQuestion,
  done: (modelVector?: Int8Array) => void,
): void {
  if (!isSemantic(question)) return done();

  // A minimum similarity is on the scale of the built-in embedder, and such a query never waits for a model.
  const usesModel = question.what === 'graph' && !Object.hasOwn(question.filter as object, 'min');
  space.search.prepare(usesModel ? question.text : undefined, done);
}

export function answerQuestion(space: MemorySpace, question: MemoryQuestion): MemoryAnswer {
  return withLag(space, askMemory(space, question));
}

/** Adds `explain.missingFrames` and `explain.missingTexts` if this replica lacks edits or sealed texts. */
export function withLag(space: MemorySpace, answer: MemoryAnswer): MemoryAnswer {
  const missingFrames = space.replica.missingCount();
  const missingTexts = space.texts.missingCount;
  const lag = { ...(missingFrames > 0 && { missingFrames }), ...(missingTexts > 0 && { missingTexts }) };
  return { ...answer, explain: { ...answer.explain, ...lag } };
}
