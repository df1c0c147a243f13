/** Makes identical and nearly identical passages count once, so that copies of one text cannot fill the results. */
import {
  citePassage,
  copiesMax,
  type Passage,
  placeOf,
  relevantScoreMin,
  type ScoredExcerpt,
} from './passage.ts';

/** The share of word pairs that nearly identical passages have in common. */
const overlapMin = 0.75;

/**
 * Passages with the same words become one result, which lists the others in `copies`. A nearly identical passage may
 * differ in the word that matters, so it stays, but moves behind the other relevant results. Passages with different
 * numbers are never copies.
 */
export function mergeCopies<Found extends ScoredExcerpt & Partial<Passage>>(
  passages: readonly Found[],
  limit = passages.length,
): readonly Found[] {
  const kept: { passage: Found; readonly wording: Wording; readonly isNearCopy: boolean }[] = [];
  for (const passage of passages.toSorted((a, b) => b.score - a.score)) {
    // Copies score nearly alike, so none can follow once enough distinct passages are far ahead.
    const last = kept.filter(({ isNearCopy }) => !isNearCopy)[limit - 1];
    if (last !== undefined && passage.score < 0.9 * last.passage.score) break;
    const wording = wordingOf(passage);
    const original = kept.find(
      (earlier) => earlier.wording.words === wording.words && haveSameAudience(earlier.passage, passage),
    );
    if (original === undefined) {
      const isNearCopy = kept.some((earlier) => isNearlySame(earlier.wording, wording));
      kept.push({ passage, wording, isNearCopy });
      continue;
    }
    const owner = passage.name === undefined ? {} : { name: passage.name };
    const added = [passage, ...(passage.copies ?? [])].map((copy) => ({ ...owner, ...placeOf(copy) }));
    // A second search finds the same copies again.
    const keyOf = (excerpt: Parameters<typeof citePassage>[0]) =>
      citePassage({ name: original.passage.name, ...excerpt });
    const byPlace = new Map(
      [...(original.passage.copies ?? []), ...added].map((copy) => [keyOf(copy), copy]),
    );
    byPlace.delete(keyOf(original.passage));
    const copies = [...byPlace.values()].slice(0, copiesMax);
    if (copies.length > 0) original.passage = { ...original.passage, copies };
  }
  const distinct = kept.filter(({ passage, isNearCopy }) => !isNearCopy && passage.score >= relevantScoreMin);
  const lastScore = distinct.at(-1)?.passage.score ?? 1;
  const nearCopies = kept
    .filter(({ isNearCopy }) => isNearCopy)
    .map(({ passage }) => ({ ...passage, score: Math.min(passage.score, lastScore) }));
  return [...kept.filter(({ isNearCopy }) => !isNearCopy).map(({ passage }) => passage), ...nearCopies]
    .sort((a, b) => b.score - a.score)
    .slice(0, limit);
}

/** A result must not name a file that some of its readers may not know. */
const haveSameAudience = (a: Partial<Passage>, b: Partial<Passage>) =>
  a.agent === b.agent || (!a.isRestricted && !b.isRestricted);

interface Wording {
  readonly words: string;
  readonly numbers: string;
  pairs?: ReadonlySet<string>;
}

/** Headings count: "It lasts 2 years" under two products is two facts. Signs and symbols count too. */
function wordingOf({ parentHeadings = [], heading = '', title, text }: ScoredExcerpt): Wording {
  const headings = new Set([...parentHeadings.filter((heading) => heading !== title), heading]);
  const body = text.replace(/^#* ?(.*)\n/, (line, first: string) => (first === heading ? '' : line));
  const words =
    [...headings, body]
      .join('\n')
      .toLowerCase()
      // A word is a number with its sign, one Chinese character, a run of other letters, or a symbol such as
      // `€`.
      .match(/[-−(]?\p{N}+(?:[.,]\p{N}+)*|\p{sc=Han}|(?:(?!\p{sc=Han})[\p{L}\p{M}])+|(?![|`])[\p{S}%]/gu) ??
    [];
  return {
    words: words.join(' '),
    numbers: words.filter((word) => /\p{N}/u.test(word)).join(' '),
  };
}

function isNearlySame(a: Wording, b: Wording): boolean {
  if (a.numbers !== b.numbers) return false;
  const own = pairsOf(a);
  const other = pairsOf(b);
  const sharedCount = [...own].filter((pair) => other.has(pair)).length;
  return sharedCount > 0 && sharedCount >= overlapMin * Math.max(own.size, other.size);
}

function pairsOf(wording: Wording): ReadonlySet<string> {
  wording.pairs ??= new Set(
    wording.words
      .split(' ')
      .map((word, at, all) => `${all[at - 1]} ${word}`)
      .slice(1),
  );
  return wording.pairs;
}
