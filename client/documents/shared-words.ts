/** Compares the words of a sentence with those of its sources, for claims that hold no number. */

/** Shorter words occur in every text. */
const wordPattern = /\p{sc=Han}|(?:(?!\p{sc=Han})\p{L}){4,}/gu;
/** The share of a sentence's words that a source must have to be its origin. */
const originShareMin = 0.5;
/** Another source is the origin if it has this many more of the words than the cited ones. */
const leadMin = 2;

function listWords(text: string): ReadonlySet<string> {
  return new Set(text.normalize('NFKC').toLowerCase().match(wordPattern));
}

/** Whether one of `sources` has most of the sentence's words. */
export function isTakenFrom(sentence: string, sources: readonly string[]): boolean {
  const words = listWords(sentence);
  return sources.some((text) => isOrigin(words, words.intersection(listWords(text))));
}

/** The words of a sentence that are not in its `own` sources, if it clearly comes from another of `all`. */
export function findMisplacedWords(
  sentence: string,
  own: readonly string[],
  all: readonly string[],
): readonly string[] {
  const words = listWords(sentence);
  const cited = words.intersection(listWords(own.join('\n')));
  const [best] = all.map((text) => words.intersection(listWords(text))).sort((a, b) => b.size - a.size);
  const isMisplaced =
    best !== undefined &&
    isOrigin(words, best) &&
    !isOrigin(words, cited) &&
    best.size - cited.size >= leadMin;
  return isMisplaced ? [...best.difference(cited)] : [];
}

function isOrigin(words: ReadonlySet<string>, shared: ReadonlySet<string>): boolean {
  return shared.size >= 2 && shared.size >= originShareMin * words.size;
}
