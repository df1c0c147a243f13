/**
 * The private names of `discovery/` that the applications in `apps/` may use. They carry no compatibility promise.
 * `test/tidy.test.ts` checks that applications import no other private name.
 */
export { compareQuantized, quantizeDense, weightOf } from './embed/index.ts';
export {
  hasTerm,
  listQueryTerms,
  listTerms,
  measureCoverage,
  type Stemmed,
  scoreInSpace,
  splitWords,
  toIndexText,
  type WeightedTerm,
  weighRarity,
} from './ranking/index.ts';
export { writeVector } from './vector-annex.ts';
export { FlatVectorIndex } from './vector-index.ts';
