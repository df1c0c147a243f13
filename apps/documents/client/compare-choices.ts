/**
 * Each owner chooses the best of its own long documents for a query. An owner that has only the report of another year
 * or company cannot know that a better one exists, so the requester compares the choices.
 */
import type { Passage } from './passage.ts';

/** How a document's fit is weighed, within one owner and between owners. Chosen on Docugami's quarterly reports. */
export const documentFit = {
  /** The fit falls by this factor for each name or number of the query that the document lacks. */
  lackingFactor: 0.45,
  /** Documents that lack at most this much more than the best one fit equally. */
  lackingMax: 0.3,
  /** Of documents that fit equally, the latest is most often the one that is meant. */
  olderFactor: 0.85,
  /**
   * The score if the passage itself has the word. A passage that mentions a year or a quarter is often from another
   * year or quarter.
   */
  ofMention: (word: string) => (/^\D*((19|20)\d\d|\d)$/.test(word) ? 0.2 : 0.8),
};

/** Lowers the scores of passages from long documents if another owner's choice fits the query better. */
export function compareChoices(passages: readonly Passage[]): readonly Passage[] {
  const choices = passages.flatMap(({ choice }) => choice ?? []);
  const strongest = new Map<string, number>();
  for (const [word, strength] of choices.flatMap(({ words }) => words)) {
    strongest.set(word, Math.max(strength, strongest.get(word) ?? 0));
  }
  if (strongest.size === 0) return passages;

  function sumOf({ words }: (typeof choices)[number], text = ''): number {
    const own = new Map(words);
    return [...strongest].reduce(
      (sum, [word, best]) =>
        sum + Math.max((own.get(word) ?? 0) / best, text.includes(word) ? documentFit.ofMention(word) : 0),
      0,
    );
  }

  const bestSum = Math.max(...choices.map((choice) => sumOf(choice)));
  const equal = new Set(choices.filter((choice) => sumOf(choice) >= bestSum - documentFit.lackingMax));
  const latest = [...equal]
    .map(({ date }) => date)
    .sort()
    .at(-1)!;
  return passages.map((passage) => {
    const { choice, text, score } = passage;
    if (choice === undefined) return passage;
    const lacking = Math.max(0, bestSum - sumOf(choice, text.toLowerCase()));
    const age = equal.has(choice) && choice.date < latest ? documentFit.olderFactor : 1;
    return {
      ...passage,
      score: Math.round(1_000 * score * age * documentFit.lackingFactor ** lacking) / 1_000,
    };
  });
}
