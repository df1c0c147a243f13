/** How strongly a note is connected with a clue, which is a question or a fact. It needs no LLM and no index. */
import { findIdentifiers } from '../../../protocol/sources/index.ts';
import { weightOf } from '../../../protocol/text/common-words.ts';
import { stem } from '../../../protocol/text/stem.ts';

/** A text's words and pairs of neighbouring words, each with its weight. */
export type Terms = ReadonlyMap<string, number>;

// The numbers were chosen on the tasks of HiddenBench that have an odd id.
const weights = { name: 1.5, code: 3, pair: 1, pairOfNames: 2, hyphenated: 1.4 } as const;
/** A long sentence shares more words by chance. */
const coverageExponent = 0.5;
/** Scores are coarse, because an exact one would let a requester probe a note word by word. */
const scoreStep = 0.25;
const scoreMax = 20;
/** The score of a shared name of two words, or of a code such as `sw-7`. */
export const strongMatch = 2.5;
const charsMax = 8_000;
const namesMax = 12;

const unspaced = String.raw`\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}\p{sc=Thai}`;
const letters = String.raw`(?:(?![${unspaced}])[\p{L}\p{N}\p{M}])+`;
/** A character of a script without spaces, a word, or a code such as `sw-7`. */
const token = new RegExp(`([${unspaced}])|${letters}(?:-\\d+)*`, 'gu');
/** Not a year, a round amount, or a part of a date or a decimal. */
export const shortNumber = /(?<![\w.,:/$€£-])(?!(?:19|20)\d\d\b|\d+00\b)\d{4,5}(?![\w:/-]|[.,]\d)/g;
/** Words joined by hyphens or underscores, such as `billing-worker`, outside a path or the key of a field. */
export const hyphenated = /(?<![\p{L}\d_/.-])\p{L}{2,}(?:[-_]\p{L}{2,})+(?![\p{L}\d_=-])/gu;
let segmenter: Intl.Segmenter | undefined;

function segmentSentences(text: string): Intl.Segments {
  segmenter ??= new Intl.Segmenter(undefined, { granularity: 'sentence' });
  return segmenter.segment(text);
}

export function listTerms(text: string): Terms {
  const terms = new Map<string, number>();
  const add = (term: string, weight: number) => terms.set(term, Math.max(weight, terms.get(term) ?? 0));
  const read = text.slice(0, charsMax).normalize('NFKC');
  let last = { term: '', weight: 0, isName: false, end: 0 };
  for (const { 0: word, 1: character, index } of read.matchAll(token)) {
    const lower = word.toLowerCase();
    const gap = read.slice(last.end, index);
    const isName = word !== lower && last.end > 0 && !/[\n.!?:]/.test(gap);
    const isCode = /\d/.test(word) && /\p{L}/u.test(word);
    let weight = 0;
    if (isCode) weight = weights.code;
    else if (!character) weight = weightOf(lower) * (isName ? weights.name : 1);
    const term = isCode ? lower : stem(lower);
    if (weight > 0) add(term, weight);
    if (gap.trim() === '' && last.term !== '') {
      if (character) {
        add(`${last.term} ${term}`, weights.pair / 2);
      } else if (last.weight > 0 && (weight > 0 || isName)) {
        add(`${last.term} ${term}`, isName && last.isName ? weights.pairOfNames : weights.pair);
      }
    }
    last = { term, weight, isName: word !== lower, end: index + word.length };
  }
  for (const whole of listWholeTerms(read)) {
    add(whole, /\d|-.+-/.test(whole) ? weights.code : weights.hyphenated);
  }
  return terms;
}

/**
 * Identifiers, numbers and hyphenated names as single terms, so that they outrank look-alikes that share their parts. The
 * space keeps them out of a sentence's count of words.
 */
function listWholeTerms(text: string): readonly string[] {
  const wholes = [
    ...findIdentifiers(text),
    ...(text.match(shortNumber) ?? []),
    ...(text.match(hyphenated) ?? []),
  ];
  return wholes.map((whole) => `= ${whole.toLowerCase()}`);
}

export const splitSentences = (text: string) =>
  [...segmentSentences(text)].map(({ segment }) => segment.trim());

/** The terms of each sentence. */
export function readNote(text: string): readonly Terms[] {
  return [...segmentSentences(text)].map(({ segment }) => listTerms(segment));
}

/** The score of the note's best sentence: 0 if it shares nothing with the clue, and about 1 for each rare word. */
export function scoreNote(note: readonly Terms[], clue: Terms): number {
  let best = 0;
  for (const terms of note) {
    let sharedWeight = 0;
    let wordWeight = 0;
    let sharedWordWeight = 0;
    for (const [term, weightInNote] of terms) {
      const weight = clue.has(term) ? Math.max(weightInNote, clue.get(term)!) : 0;
      sharedWeight += weight;
      // A term with a space is a phrase. Only single words count towards the coverage.
      if (term.includes(' ')) continue;
      wordWeight += weight || weightInNote;
      sharedWordWeight += weight;
    }
    // The coverage runs from 0.5 if the clue has none of the sentence's words, to 1.5 if it has them all.
    const coverage = wordWeight === 0 ? 1 : 0.5 + sharedWordWeight / wordWeight;
    const sentenceScore = sharedWeight * coverage ** coverageExponent;
    best = Math.max(best, sentenceScore);
  }
  return Math.min(scoreMax, Math.round(best / scoreStep) * scoreStep);
}

/** The terms of a fact that can lead to something new. The title of its list says little about it. */
export function listNewTerms(fact: string, known: Terms): Terms {
  return new Map([...listTerms(fact.replace(/^.{1,80}:\n/, ''))].filter(([term]) => !known.has(term)));
}

/** Whether the note has a name or a code that the clue lacks. */
export function hasFurtherName(note: readonly Terms[], clue: Terms): boolean {
  return note.some((terms) => [...terms].some(([term, weight]) => weight >= weights.name && !clue.has(term)));
}

/** The names and codes that the clue lacks, in the sentences of the text that match it best. */
export function listFurtherNames(text: string, clue: Terms): readonly string[] {
  const scored = [...segmentSentences(text.slice(0, charsMax))].map(({ segment }) => {
    const terms = listTerms(segment);
    return { segment, terms, score: scoreNote([terms], clue) };
  });
  const best = Math.max(...scored.map(({ score }) => score));
  const names = scored
    .filter(({ score }) => score >= best / 2)
    .flatMap(({ segment, terms }) =>
      (segment.match(token) ?? []).filter((word) =>
        [word.toLowerCase(), stem(word.toLowerCase())].some(
          (term) => terms.get(term)! >= weights.name && !clue.has(term),
        ),
      ),
    );
  return [...new Set(names)].slice(0, namesMax);
}
