/** One relevance scale for all folders and claims, with or without an embedding model. */
import { multilingualSpace } from '../embed/index.ts';

/** Combines the share of the query's words that a passage has with the cosine of their embeddings, if there are any. */
type ScorePassage = (coverage: number, similarity: number | undefined) => number;

export function scoreInSpace(space: string | undefined): ScorePassage {
  return (coverage, similarity) => {
    if (similarity === undefined) return 0.85 * coverage;
    // A query in another language shares no words with the passage that answers it.
    if (space === multilingualSpace) return 0.4 * coverage + 0.7 * similarity;
    // A query that uses synonyms is found by its embedding alone.
    return Math.max(0.5 * (coverage + similarity), 0.9 * similarity);
  };
}
