/** Words of questions, headers and cells, and how likely two of them mean the same. */
import { distance } from 'fastest-levenshtein';
import { stem } from '../../../../protocol/text/stem.ts';
import { related, synonyms } from './lexicon.ts';

export interface Word {
  /** The word as it was written. */
  readonly text: string;
  /** Lower case, without accents. */
  readonly plain: string;
  readonly stem: string;
}

/** Matches the tokens of a text: words, numbers and separators. `unit_price` and `unitPrice` are two words each. */
const tokens =
  /\b(?:[kcm]?m|ft|mi)[23]\b|\d{4}-\d\d(?:-\d\d)?|\d{1,2}[./]\d{1,2}[./]\d{4}|\d[\d.,]*\d(?![\d.,]*\p{L}{2})|\d+|[\p{L}\p{M}]+(?:['’][\p{L}\p{M}]+)?|[%&?;°$€£]|[,.!:](?=\s|$)/gu;

export function questionWords(text: string): readonly Word[] {
  const spaced = text.replace(/(\p{Ll}{2})(\p{Lu}\p{Ll})/gu, '$1 $2').replace(/[_\s]+/g, ' ');
  return (spaced.match(tokens) ?? []).map(wordOf);
}

function wordOf(text: string): Word {
  const plain = text === '&' ? 'and' : plainOf(text).replace(/['’]s$/, '');
  return { text, plain, stem: stem(plain) };
}

function plainOf(text: string): string {
  return text.normalize('NFD').replace(/\p{M}/gu, '').toLowerCase().replace('’', "'");
}

type Groups = ReadonlyMap<string, readonly number[]>;

function readGroups(text: string): Groups {
  const groups = new Map<string, number[]>();
  for (const [group, line] of text.split(',').entries()) {
    for (const word of line.trim().split(/\s+/)) {
      groups.set(stem(word), [...(groups.get(stem(word)) ?? []), group]);
    }
  }
  return groups;
}

const sameGroups = readGroups(synonyms);
const nearGroups = readGroups(related);

function share(groups: Groups, left: string, right: string): boolean {
  return groups.get(left)?.some((group) => groups.get(right)?.includes(group)) === true;
}

/** A heuristic score from 0 to 1 for whether a word of the question means a word of a column's name. */
export function closeness(asked: Word, named: Word): number {
  if (asked.plain === named.plain) return 1;
  if (asked.stem === named.stem) return 0.98;
  if (share(sameGroups, asked.stem, named.stem)) return 0.85;
  if (isShortFor(named.plain, asked.plain, 3) || isShortFor(asked.plain, named.plain, 4)) return 0.8;
  if (isTypo(asked.plain, named.plain)) return 0.75;
  if (share(nearGroups, asked.stem, named.stem) || isFamily(asked.plain, named.plain)) return 0.7;
  const isMeant = (word: string): boolean => word.length >= typoLengthMin && isTypo(asked.stem, word);
  const meant = [...sameGroups.keys()].find(isMeant);
  return meant !== undefined && share(sameGroups, meant, named.stem) ? 0.6 : 0;
}

/** Whether `short` abbreviates `long`, as `temp` does "temperature" and `qty` does "quantity". */
function isShortFor(short: string, long: string, prefixMin: number): boolean {
  if (long.length - short.length < 2 || short[0] !== long[0]) return false;
  if (short.length >= prefixMin && long.startsWith(short)) return true;
  if (short.length < 2 || /[aeiou]/.test(short) || short.at(-1) !== long.at(-1)) return false;
  let at = 0;
  for (const char of long) if (char === short[at]) at += 1;
  return at === short.length;
}

/** Whether two words share a long prefix and differ only in a short ending, like "absent" and "absences". */
function isFamily(left: string, right: string): boolean {
  let shared = 0;
  while (shared < left.length && left[shared] === right[shared]) shared += 1;
  return shared >= 5 && Math.max(left.length, right.length) - shared <= 4;
}

/** Minimum length for typo matching, because too many shorter words differ by one character. */
const typoLengthMin = 5;

/** Whether two words differ by one wrong, missing, doubled or swapped character, or by two in long words. */
export function isTypo(written: string, meant: string): boolean {
  const length = Math.max(written.length, meant.length);
  if (Math.min(written.length, meant.length) < typoLengthMin - 1 || length < typoLengthMin) return false;
  if (/\d/.test(written) || written[0] !== meant[0] || Math.abs(written.length - meant.length) > 2) {
    return false;
  }
  const slips = distance(written, meant);
  if (slips <= (length >= 8 ? 2 : 1)) return true;
  return slips === 2 && [...written].sort().join('') === [...meant].sort().join('');
}
