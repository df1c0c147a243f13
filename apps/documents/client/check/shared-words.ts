/** Compares the words of a sentence with those of its sources, for claims that hold no number. */

/** Shorter words occur in every text. */
const wordPattern = /\p{sc=Han}|(?:(?!\p{sc=Han})\p{L}){4,}/gu;
/** The share of a sentence's words that a source must have to be its origin. */
const originShareMin = 0.5;
/** Another source is the origin if it has this many more of the words than the cited ones. */
const leadMin = 2;

function listWords(text: string): readonly string[] {
  return [...new Set(text.normalize('NFKC').toLowerCase().match(wordPattern))];
}

function findShared(words: readonly string[], text: string): readonly string[] {
  const present = new Set(listWords(text));
  return words.filter((word) => present.has(word));
}

/** The sentence's words that no source has. */
export function listOwnWords(sentence: string, sources: readonly string[]): readonly string[] {
  const present = new Set(sources.flatMap(listWords));
  return listWords(sentence).filter((word) => !present.has(word));
}

/** Whether one source contains at least half of the sentence's words, and at least two. */
export function isTakenFrom(sentence: string, sources: readonly string[]): boolean {
  const words = listWords(sentence);
  return sources.some((text) => isOrigin(words, findShared(words, text)));
}

/** Detects a wrong citation: the sentence matches one of `all` sources much better than its `own`, which it cites. Returns the words that show this. */
export function findMisplacedWords(
  sentence: string,
  own: readonly string[],
  all: readonly string[],
): readonly string[] {
  const words = listWords(sentence);
  const cited = findShared(words, own.join('\n'));
  if (isOrigin(words, cited)) return [];
  const [best = []] = all.map((text) => findShared(words, text)).sort((a, b) => b.length - a.length);
  const isMisplaced = isOrigin(words, best) && best.length - cited.length >= leadMin;
  return isMisplaced ? best.filter((word) => !cited.includes(word)) : [];
}

function isOrigin(words: readonly string[], shared: readonly string[]): boolean {
  return shared.length >= 2 && shared.length >= originShareMin * words.length;
}

/** Every word and number, in lower case. */
export function splitWords(text: string): readonly string[] {
  return (
    text
      .normalize('NFKC')
      .toLowerCase()
      // A word is one Chinese character, or a run of other letters and digits.
      .match(/\p{sc=Han}|(?:(?!\p{sc=Han})[\p{L}\p{N}])+/gu) ?? []
  );
}

/** The share of the answer's own letters, without the question's words, that are in words of the sources. */
export function measureShare(answer: string, question: string, sources: readonly string[]): number {
  const asked = new Set(splitWords(question));
  const known = new Set(sources.flatMap(splitWords));
  const own = splitWords(answer).filter((word) => !asked.has(word));
  return own.length === 0 ? 1 : own.filter((word) => known.has(word)).join('').length / own.join('').length;
}
