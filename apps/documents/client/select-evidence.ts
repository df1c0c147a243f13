/** Chooses the few passages worth showing to an LLM. Irrelevant ones cost tokens and mislead small models. */
import { type Excerpt, goodScore, relevantScoreMin, type ScoredExcerpt } from './passage.ts';

const evidenceMax = 4;
/** The number of top passages that are always kept, and the number of passages that they may bring in by title. */
const anchorsMax = 2;
const referencedMax = 2;
/** A passage with a second fact matches only a small part of the question, but it must match some. */
const referencedScoreMin = 0.05;

/**
 * Returns the best passages, and passages whose title occurs in them or in the query. The second kind supplies the
 * other half of a two-step question: "The P-4 is made by Douro Works" leads to the document "Douro Works". Only passages
 * that the search already returned are considered, so no owner sees another owner's text.
 *
 * @param passages search results, the best first
 */
export function selectEvidence<Found extends ScoredExcerpt>(
  passages: readonly Found[],
  query = '',
): readonly Found[] {
  const scoreMin = Math.max(relevantScoreMin, 0.8 * (passages[0]?.score ?? 0));
  const best = passages.filter(({ score }) => score >= scoreMin);
  if (best.length === 0) return [];
  const anchors = best.slice(0, anchorsMax);
  const isReferenced = findTitlesIn([query, ...anchors.map(({ text }) => text)].join('\n'));
  const seenTitles = new Set(anchors.map(titleOf));
  const referenced = passages.filter((passage) => {
    const title = titleOf(passage);
    const isNew = !seenTitles.has(title);
    seenTitles.add(title);
    return isNew && passage.score >= referencedScoreMin && isReferenced(passage);
  });
  // A question with two parts matches two files, often one much better than the other.
  const otherFiles = passages.filter(
    ({ score, file }, at) =>
      score >= goodScore && passages.findIndex((passage) => passage.file === file) === at,
  );
  const chosen = [...anchors, ...referenced.slice(0, referencedMax), ...best, ...otherFiles];
  return [...new Set(chosen)].slice(0, evidenceMax);
}

/** Returns a test for whether a passage's title occurs in `text`. */
export function findTitlesIn(text: string): (passage: Excerpt) => boolean {
  const words = toWords(text);
  return (passage) => titleOf(passage).trim().length > 1 && words.includes(titleOf(passage));
}

/** The heading or the file's name, without a qualifier in parentheses. */
function titleOf({ heading, file }: Excerpt): string {
  return toWords((heading ?? file.replace(/^.*\//, '').replace(/\.[^.]*$/, '')).replace(/\([^()]*\)$/, ''));
}

/** Lower-case words between spaces, so that a substring test matches whole words. Each Han character is a word. */
export function toWords(text: string): string {
  const words = text
    .normalize('NFKC')
    .toLowerCase()
    // A word is one Chinese character, or a run of other letters and digits.
    .match(/\p{sc=Han}|(?:(?!\p{sc=Han})[\p{L}\p{N}\p{M}])+/gu);
  return ` ${words?.join(' ') ?? ''} `;
}
