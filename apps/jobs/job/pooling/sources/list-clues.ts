/** The words of a fact that can lead to another source. */
import { findIdentifiers, hasWhole, isIdentifier } from '../../../../../protocol/sources/index.ts';
import { weightOf } from '../../../../../protocol/text/common-words.ts';
import { hyphenated, listTerms, scoreNote, shortNumber, splitSentences, type Terms } from '../match-clue.ts';

export interface Clue {
  readonly text: string;
  /** A name or a short number may occur elsewhere by chance, unlike an identifier. */
  readonly isName: boolean;
  /** It is followed only where the mesh has records. A `word` must also prove to be a value in one. */
  readonly form?: 'address' | 'word';
}

/** A passage up to this length is about one thing. */
export const noteCharsMax = 500;
const cluesMax = { identifiers: 16, names: 6, addresses: 6, words: 8, frames: 3 } as const;
const nameCharsMax = 64;

const capitalised =
  /(?<![\p{L}\d_-])\p{Lu}[\p{L}\p{M}]{2,}(?: \p{Lu}[\p{L}\p{M}]+)*(?![\p{L}\d_]|-[\p{L}\d])/gu;
/** A cell or a field that is one word. */
const wordValue = /(?<=^|[=,;\t]|\| )\p{L}{3,}(?=$|[,;\t]| \|| \w+=)/gmu;
/** In a log, only a field's value or a quoted word can be a name. */
const loggedName = /(?<==)\p{L}[\p{L}_-]{3,}(?=$|[\s,;'"])|(?<=[ :=]['"])\p{L}[\p{L}_-]{3,}(?=['"](?!:))/gmu;
/** A host, a file, a package or a name in code. */
const codeName = /(?<![\w.@-])[a-z][\w-]{1,62}(?:\.[a-z][\w-]{1,62}){1,8}(?![\w@-])/gi;
const mixedCase = /(?<![\w.-])[A-Za-z]{0,30}(?:[a-z][A-Z]|[A-Za-z]_[A-Za-z])[A-Za-z_]{1,40}(?![\w=-]|":)/g;
const absolutePath = /(?<![\w/:.])(?:\/[\w-]{1,40}(?:\.\w{1,12})?){2,8}/g;
const plainWord = /(?<!\S)['"`“(]?(\p{Ll}{3,20})(?=['"`”)]?[.,;!?]?(?:\s|$))/gu;
const frame =
  /(?<![\w./\\@-])([\w./\\@-]{1,180}\.(?:[cm]?[jt]sx?|py|go|rs|rb|php|java|kt|scala|cs|c|cc|cpp|exs?))(?::|", line |:line | on line )(\d{1,6})\b/g;
const libraryPath = /node_modules|(?:site|dist)-packages|\/lib\/python|\/(?:vendor|gems|pkg\/mod)\//;
const itemsMin = 3;
/** Every machine has these addresses. */
const ownAddress = /^(?:127\.0\.0\.1|0\.0\.0\.0)$/;

/** In `prose`, only identifiers count, because the search has followed the names of long passages. */
export function listClues(text: string, kind: 'log' | 'row' | 'note' | 'prose'): Clue[] {
  const identifiers = findIdentifiers(text)
    .filter((one) => !ownAddress.test(one))
    .sort((a, b) => b.length - a.length)
    .slice(0, cluesMax.identifiers);
  const names = [...new Set(listNames(text, kind))]
    .filter((name) => name.length <= nameCharsMax && !isIdentifier(name))
    .filter((name) => /\d/.test(name) || weightOf(name.toLowerCase()) === 1)
    .slice(0, cluesMax.names);

  return [
    ...listFrames(text).map((one): Clue => ({ text: one, isName: false, form: 'address' })),
    // A bare number in a log may be a size or a time.
    ...identifiers.map((one) => ({ text: one, isName: kind === 'log' && /^\d{6,13}$/.test(one) })),
    ...names.map((one) => ({ text: one, isName: true })),
    // A log names its own classes and files in every line.
    ...listAddresses(text, kind).map((one): Clue => ({ text: one, isName: kind === 'log', form: 'address' })),
  ];
}

/** The innermost frames of a stack trace as `FILE:LINE`, which a repository answers with that line and its commit. */
function listFrames(text: string): readonly string[] {
  const frames = [...text.matchAll(frame)]
    .map(([, path, line]) => `${path}:${line}`)
    .filter((one) => !libraryPath.test(one));
  // Python prints the innermost frame last.
  return [...new Set(text.includes('", line ') ? frames.reverse() : frames)].slice(0, cluesMax.frames);
}

/** A path also stands for its first two folders. */
function listAddresses(text: string, kind: Parameters<typeof listClues>[1]): readonly string[] {
  const paths = (text.match(absolutePath) ?? []).flatMap((path) => [path, path.split('/', 3).join('/')]);
  // The files of a commit would lead to all other commits that change them.
  const body = text.replaceAll(/^\S+:$/gm, '');
  const codes = kind === 'prose' ? [] : (body.match(mixedCase) ?? []);
  return [...new Set([...paths, ...(body.match(codeName) ?? []), ...codes])]
    .filter((one) => one.length <= 2 * nameCharsMax && !isIdentifier(one))
    .slice(0, cluesMax.addresses);
}

/** The uncommon words of a note that has no further identifier. One of them may be the name of a user or a host. */
export function listWords(text: string, link: string | undefined): Clue[] {
  const body = text.replaceAll(/^#+ .*$/gm, '');
  if (findIdentifiers(body).some((one) => one !== link)) return [];
  const words = [...body.matchAll(plainWord)].map(([, word]) => word!).filter((word) => weightOf(word) === 1);
  return [...new Set(words)]
    .slice(-cluesMax.words)
    .map((word) => ({ text: word, isName: true, form: 'word' }));
}

function listNames(text: string, kind: Parameters<typeof listClues>[1]): readonly string[] {
  if (kind === 'prose') return [];
  if (kind === 'log') return text.match(loggedName) ?? [];

  const body = text.replaceAll(/^#+ .*$/gm, '');
  const names = [...body.matchAll(capitalised)].flatMap(({ 0: name, index }) => {
    const isFirst = /(?:^|[.!?\n])[\s*•-]*$/.test(body.slice(Math.max(0, index - 6), index));
    const beginsMessage = /^commit \w+: $/.test(body.slice(0, index));
    if (!beginsMessage && (!isFirst || kind === 'row')) return name;
    // The first word of a sentence has a capital letter too.
    const [first = '', ...rest] = name.split(' ');
    if (rest.length === 0) return [];
    return weightOf(first.toLowerCase()) === 1 ? [name, rest.join(' ')] : rest.join(' ');
  });
  const values = kind === 'row' ? (body.match(wordValue) ?? []) : [];
  return [...names, ...(body.match(hyphenated) ?? []), ...values, ...(body.match(shortNumber) ?? [])];
}

/**
 * The part of a passage that concerns the link, or else the question: the best rows or items of a list, or the best
 * paragraphs. The other parts would lead to unrelated records.
 */
export function focusOn(text: string, link: string | undefined, question: Terms, isTable: boolean): string {
  const lineCount = text.split('\n').filter((line) => /^[^#]/.test(line)).length;
  const parts = text.split(isTable ? '\n' : /\n\s*\n|\n(?=\s*(?:[-*•|]|\d+[.)]) )/);
  const isMixed = isTable || hasLookAlikes(text, lineCount) || isListOfSentences(parts);
  if (!isMixed && text.length <= noteCharsMax) return text;

  const units = parts.flatMap((part) => (hasLookAlikes(part, lineCount) ? splitSentences(part) : part));
  if (link !== undefined) return units.filter((unit) => hasWhole(unit, link)).join('\n');

  const scores = units.map((unit) => scoreNote([listTerms(unit)], question));
  const best = Math.max(...scores);
  const chosen = units.filter((_, at) => best > 0 && scores[at]! >= 0.8 * best).join('\n');
  // A long ticket names its request in another paragraph than its complaint.
  return isMixed || findIdentifiers(chosen).length > 0 ? chosen : text;
}

/** Such items are about different things, unlike the fields of a form. */
function isListOfSentences(parts: readonly string[]): boolean {
  const items = parts.filter((part) => /^\s*[-*•] /.test(part) && part.split(' ').length > 6);
  return items.length >= itemsMin && items.filter((item) => findIdentifiers(item).length > 0).length > 1;
}

/** Identifiers of one kind have the same shape. */
export const shapeOf = (identifier: string) => identifier.replaceAll(/[\da-f]+/gi, '0');

/** Whether a text lists several things of one kind, such as `R1`, `R2` and `R4`. */
function hasLookAlikes(text: string, lineCount: number): boolean {
  const shapes = findIdentifiers(text).map(shapeOf);
  return lineCount > 1 && shapes.length - new Set(shapes).size >= 2;
}
