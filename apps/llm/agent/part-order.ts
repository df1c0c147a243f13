/** Matches what one agent requires with what another provides. Agents of different authors share no ids. */
import type { TextSimilarity } from '../../../protocol/attention/index.ts';
import type { Requirement } from '../../../protocol/messages.ts';

/**
 * The minimum similarity at which two short texts count as having the same meaning. Unrelated texts reach 0.2 with the
 * built-in embedder.
 */
export const sameMeaningMin = 0.3;

/** The id of the part that is nearest in meaning to `text`, if one is near. */
export function findPart(
  text: string,
  parts: readonly Requirement[],
  similarity: TextSimilarity,
): string | undefined {
  return parts
    .map(({ id, text: own }) => ({
      id,
      nearness: Math.max(similarity(text, own), similarity(text, id.replaceAll('-', ' '))),
    }))
    .filter((match) => match.nearness >= sameMeaningMin)
    .sort((a, b) => b.nearness - a.nearness)[0]?.id;
}
