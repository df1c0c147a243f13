/**
 * The ranking of texts by words and meaning. Shared folders and the knowledge graph use it, so their scores can be compared.
 *
 *     const score = scoreInSpace(space)(measureCoverage(stems, terms), cosine);
 */
export { hasTerm, measureCoverage, type Stemmed, type WeightedTerm } from './coverage.ts';
export { scoreInSpace } from './score.ts';
export { listQueryTerms, listTerms, splitWords, toIndexText, weighRarity } from './terms.ts';
