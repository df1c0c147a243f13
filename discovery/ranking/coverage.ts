/** How well a text matches the words of a query. */

/** The words of a name count less where they stand apart. */
const apartWeight = 0.6;
/** A single mention loses up to this share of its weight, as a passage grows from one length to the other. */
const passingMention = { loss: 0.2, fromChars: 100, toChars: 600 };

export interface WeightedTerm {
  /** Between spaces. */
  readonly stem: string;
  /** The term's inverse document frequency. A term that this owner lacks weighs most. */
  readonly weight: number;
  /** The stems of this term with its neighbours, if it is part of a longer name such as "Corey Taylor". */
  readonly namePairs: readonly string[];
}

/** A passage as stems. */
export interface Stemmed {
  /** The file's name and title. */
  readonly name: string;
  readonly headings: string;
  readonly text: string;
}

export const hasTerm = ({ name, headings, text }: Stemmed, { stem }: Pick<WeightedTerm, 'stem'>) =>
  text.includes(stem) || headings.includes(stem) || name.includes(stem);

/**
 * The weighted share of the terms that a passage has, from 0 to 1. Unlike BM25, it can be compared between owners.
 * A term counts fully in a title or heading, or when it is repeated.
 */
export function measureCoverage(passage: Stemmed, terms: readonly WeightedTerm[]): number {
  const { name, headings, text } = passage;
  let covered = 0;
  let total = 0;
  const { loss, fromChars, toChars } = passingMention;
  const once = 1 - loss * Math.max(0, Math.min(1, (text.length - fromChars) / (toChars - fromChars)));
  for (const term of terms) {
    const { stem, weight, namePairs } = term;
    total += weight;
    if (!hasTerm(passage, term)) continue;
    const isApart = namePairs.length > 0 && !namePairs.some((pair) => hasTerm(passage, { stem: pair }));
    const isStrong =
      headings.includes(stem) || name.includes(stem) || text.indexOf(stem) !== text.lastIndexOf(stem);
    const nameFactor = isApart ? apartWeight : 1;
    const mentionFactor = isStrong ? 1 : once;
    covered += weight * nameFactor * mentionFactor;
  }
  return total === 0 ? 0 : covered / total;
}
