/**
 * Look-up tables for the lexicon, which map words and phrases (by surface form and stem) to concepts. Unknown words are
 * split as compounds or corrected for one typo.
 */
import { commonWords, phraseFillers, veryCommonWords, weightOf } from '../../protocol/text/common-words.ts';
import { stem } from '../../protocol/text/stem.ts';
import type { LexiconConcept } from '../lexicon/parse.ts';
import { type Deletions, indexDeletions, leaveOut } from './deletions.ts';
import { clauseMark, tokenize } from './tokenize.ts';

/** Pairs of concept index and weight, flat. */
export type Postings = readonly number[];

export interface WordMeaning {
  readonly stem: string;
  /** Empty when the word is in no concept. */
  readonly postings: Postings;
  /** How informative the word is: 0 for a function word, 1 for a rare word. */
  readonly weight: number;
  /** The most words a phrase that starts with this word can have; 1 when none does. */
  readonly phraseWordsMax: number;
  /** True for a filler word, which is skipped when matching phrases. */
  readonly filler: boolean;
  /** The word's id among the words that occur in two-word terms; 0 if it occurs in none. */
  readonly pairId: number;
}

export interface Vocabulary {
  meaningOf(word: string): WordMeaning;
  /** Returns the concepts of a phrase, given as stems joined by single spaces. */
  phrase(stems: string): Postings | undefined;
  /** Returns the concepts of two nearby words, in either order. */
  pair(onePairId: number, otherPairId: number): Postings | undefined;
}

/** The size of the word cache. An entry takes about 200 bytes. */
const cachedWordsMax = 30_000;
/** Words in the longest phrase. */
const phraseWordsMax = 5;
/** Shorter words are never corrected, because too many real words differ by one character. */
const repairedLengthMin = 5;
const repairedWeight = 0.7;
const compoundWeight = 0.8;

export function createVocabulary(tables: Tables): Vocabulary {
  const cache = new Map<string, WordMeaning>();
  return {
    phrase: (stems) => tables.phrases.get(stems),
    pair: (first, other) => tables.pairs.get(pairKey(first, other)),
    meaningOf(word) {
      const known = cache.get(word);
      if (known !== undefined) return known;
      if (cache.size >= cachedWordsMax) cache.clear();
      const meaning = resolve(word, tables);
      // Do not cache numbers and ids, which rarely repeat.
      if (!/\d/.test(word)) cache.set(word, meaning);
      return meaning;
    },
  };
}

/** A `Map`, or its packed form in a build. */
export interface Table<Value> {
  get(key: string): Value | undefined;
  has(key: string): boolean;
  keys(): Iterable<string>;
}

export interface Tables {
  readonly bySurface: Table<Postings>;
  readonly byStem: Table<Postings>;
  readonly phrases: Table<Postings>;
  readonly phraseStarts: Table<number>;
  readonly pairIds: Table<number>;
  readonly pairs: Table<Postings>;
  /** Made at the first unknown word. */
  deletions?: Deletions;
}

const createMaps = () => ({
  bySurface: new Map<string, number[]>(),
  byStem: new Map<string, number[]>(),
  phrases: new Map<string, number[]>(),
  phraseStarts: new Map<string, number>(),
  pairIds: new Map<string, number>(),
  pairs: new Map<string, number[]>(),
});
type Maps = ReturnType<typeof createMaps>;

export function buildTables(concepts: readonly LexiconConcept[]): Tables {
  const tables = createMaps();
  for (const [index, concept] of concepts.entries()) {
    const own = { text: concept.name.replaceAll('-', ' '), weight: 1 };
    for (const term of [own, ...concept.terms]) addTerm(tables, term.text, index, term.weight);
  }
  for (const table of [tables.bySurface, tables.byStem, tables.phrases, tables.pairs]) {
    for (const postings of table.values()) shareAmongMeanings(postings);
  }
  return tables;
}

function addTerm(tables: Maps, text: string, concept: number, weight: number): void {
  const words = tokenize(text).filter((word) => word !== clauseMark);
  const kept = words.filter((word) => !phraseFillers.has(word));
  const spoken = kept.length > 0 ? kept : words;
  if (spoken.length === 0) return;
  if (spoken.length === 1) {
    point(tables.bySurface, spoken[0]!, concept, weight);
    point(tables.byStem, stem(spoken[0]!), concept, weight);
    return;
  }
  const stems = spoken.map(stem);
  point(tables.phrases, stems.join(' '), concept, weight);
  const first = stems[0]!;
  const longest = Math.max(tables.phraseStarts.get(first) ?? 1, stems.length);
  tables.phraseStarts.set(first, Math.min(longest, phraseWordsMax));
  addPair(tables, spoken, concept, weight);
}

/** Registers a two-word term for loose matching, so that "password … reset" matches "reset password". */
function addPair(tables: Maps, spoken: readonly string[], concept: number, weight: number): void {
  const telling = spoken.filter((word) => weightOf(word) > 0);
  if (telling.length !== 2 || telling[0] === telling[1]) return;
  const [firstId, secondId] = telling.map((word) => {
    const root = stem(word);
    const id = tables.pairIds.get(root) ?? tables.pairIds.size + 1;
    tables.pairIds.set(root, id);
    return id;
  });
  const rarity = (weightOf(telling[0]!) + weightOf(telling[1]!)) / 2;
  point(tables.pairs, pairKey(firstId!, secondId!), concept, weight * rarity);
}

function pairKey(first: number, other: number): string {
  const lowerId = Math.min(first, other);
  const higherId = Math.max(first, other);
  return String(lowerId * 65_536 + higherId);
}

function point(table: Map<string, number[]>, key: string, concept: number, weight: number): void {
  const postings = table.get(key);
  if (postings === undefined) {
    table.set(key, [concept, weight]);
    return;
  }
  for (let i = 0; i < postings.length; i += 2) {
    if (postings[i] !== concept) continue;
    postings[i + 1] = Math.max(postings[i + 1]!, weight);
    return;
  }
  postings.push(concept, weight);
}

/** Reduces the weights of a word that maps to many concepts. */
function shareAmongMeanings(postings: number[]): void {
  const share = 1 / Math.sqrt(Math.sqrt(postings.length / 2));
  for (let i = 1; i < postings.length; i += 2) postings[i]! *= share;
}

function resolve(word: string, tables: Tables): WordMeaning {
  const root = stem(word);
  const common = weightOf(word);
  const postings =
    common === 0 ? (tables.bySurface.get(word) ?? []) : findPostings(word, root, common, tables);
  return {
    stem: root,
    postings,
    weight: common,
    phraseWordsMax: tables.phraseStarts.get(root) ?? 1,
    filler: phraseFillers.has(word),
    pairId: common === 0 ? 0 : (tables.pairIds.get(root) ?? 0),
  };
}

function findPostings(word: string, root: string, weight: number, tables: Tables): Postings {
  const known = tables.bySurface.get(word) ?? (weight < 1 ? undefined : tables.byStem.get(root));
  if (known !== undefined) return known;
  if (weight < 1) return [];
  return findUnit(word, tables) ?? findCompound(word, tables) ?? findRepaired(word, root, tables) ?? [];
}

/** Looks up the unit in a token such as "10kg". */
function findUnit(word: string, tables: Tables): Postings | undefined {
  let digits = 0;
  while (digits < word.length && isDigit(word.charCodeAt(digits))) digits++;
  return digits > 0 ? tables.bySurface.get(word.slice(digits)) : undefined;
}

/**
 * Splits a compound: "timezonebug" is "timezone" and "bug". Both halves must be known and at least four characters
 * long.
 */
function findCompound(word: string, tables: Tables): Postings | undefined {
  for (let cut = word.length - 4; cut >= 4; cut--) {
    const head = tables.bySurface.get(word.slice(0, cut));
    if (head === undefined) continue;
    const tail = word.slice(cut);
    const rest = tables.bySurface.get(tail) ?? tables.byStem.get(stem(tail));
    if (rest !== undefined) return scale([...head, ...rest], compoundWeight);
  }
  return undefined;
}

/**
 * Corrects one wrong, missing, doubled or swapped character by symmetric deletion (Garbe 2012). The first character
 * must match.
 */
function findRepaired(word: string, root: string, tables: Tables): Postings | undefined {
  if (word.length < repairedLengthMin || commonWords.has(root) || veryCommonWords.has(root)) return undefined;
  tables.deletions ??= indexDeletions(
    [...tables.bySurface.keys()].filter((known) => known.length > repairedLengthMin),
  );
  const candidate = tables.deletions.get(word) ?? repairByDeletion(word, tables);
  return candidate === undefined ? undefined : scale(tables.bySurface.get(candidate)!, repairedWeight);
}

function repairByDeletion(word: string, tables: Tables): string | undefined {
  for (let i = word.length - 1; i > 0; i--) {
    const shorter = leaveOut(word, i);
    if (shorter.length >= repairedLengthMin && tables.bySurface.has(shorter)) return shorter;
    const other = tables.deletions!.get(shorter);
    if (other !== undefined && isOneEditApart(word, other)) return other;
  }
  return undefined;
}

/** Whether two words of equal length differ by one substitution or one adjacent swap. */
function isOneEditApart(a: string, b: string): boolean {
  if (a.length !== b.length) return false;
  let first = -1;
  let last = -1;
  for (let i = 0; i < a.length; i++) {
    if (a[i] === b[i]) continue;
    if (first < 0) first = i;
    last = i;
  }
  if (first === last) return true;
  return last === first + 1 && a[first] === b[last] && a[last] === b[first];
}

function scale(postings: Postings, factor: number): Postings {
  return postings.map((value, i) => (i % 2 === 1 ? value * factor : value));
}

function isDigit(code: number): boolean {
  return code >= 48 && code <= 57;
}
