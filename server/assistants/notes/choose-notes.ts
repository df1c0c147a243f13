/** Chooses the notes that an assistant is shown when it asks. */
import { countTerms } from '../../../apps/documents/host/search/count-terms.ts';

const shownMax = 5;
/** Lower than for documents, because an error message has many words that no note repeats. */
const scoreMin = 0.25;

/**
 * A score counts the query's words in a note, which favours long notes, and each owner weighs words by its own notes.
 * So the order adds the TF-IDF cosine, with the words weighed among the candidates.
 */
export function chooseNotes<Note extends { readonly text: string; readonly score: number }>(
  query: string,
  notes: readonly Note[],
): Note[] {
  const counted = notes.map(({ text }) => countTerms(text));

  function toVector(terms: ReadonlyMap<string, number>): ReadonlyMap<string, number> {
    const rarityOf = (stem: string) =>
      Math.log(1 + notes.length / (1 + counted.filter((stems) => stems.has(stem)).length));
    const weights = [...terms].map(([stem, weight]) => [stem, weight * rarityOf(stem)] as const);
    const length = Math.hypot(...weights.map(([, weight]) => weight)) || 1;
    return new Map(weights.map(([stem, weight]) => [stem, weight / length]));
  }

  const wanted = toVector(countTerms(query));
  const cosineAt = (at: number) =>
    [...toVector(counted[at]!)].reduce((sum, [stem, weight]) => sum + weight * (wanted.get(stem) ?? 0), 0);

  return notes
    .map((note, at) => ({ note, rank: note.score + cosineAt(at) }))
    .filter(({ note }) => note.score >= scoreMin)
    .sort((a, b) => b.rank - a.rank)
    .slice(0, shownMax)
    .map(({ note }) => note);
}
