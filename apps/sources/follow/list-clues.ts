/** The words of a fact that can lead to another source. */
import { findIdentifiers, hasWhole, isIdentifier } from '../../../protocol/sources/index.ts';
import { weightOf } from '../../../protocol/text/common-words.ts';
import { stem } from '../../../protocol/text/stem.ts';
import { hyphenated, listTerms, scoreNote, shortNumber, splitSentences, type Terms } from './match-clue.ts';

export interface Clue {
  readonly text: string;
  /** A `compound` is a host, a path or a name such as `a-b`. A `value` is a whole field or cell, or a short number. */
  readonly kind: 'identifier' | 'compound' | 'value' | 'phrase';
  /** Set if the clue's log line represents `count` similar lines. `at` is the time of that line. */
  readonly example?: { readonly at: number; readonly count: number };
  /** Set for a phrase in the free text of a record. It leads only to a whole cell, or with several words to a note. */
  readonly isFreeText?: boolean;
}

/** A passage up to this length is about one thing. */
export const noteCharsMax = 500;
const cluesMax = { record: 12, frames: 3 } as const;
/** A passage with more identifiers is about many things, and leads nowhere. */
const passageIdentifiersMax = 4;
const nameCharsMax = 64;
const phraseWordsMax = 3;

/** Captures the value in `key=value`, `key="value"`, `key='value'` or `"key": "value"`. */
const field = /(?:\w=|": ?(?="))(?:"([^"\n]*)"|'([^'\n]*)'|([^\s,;&"']+))/g;
/** A host, a file, a package or a name in code. */
const codeName = /(?<![\w.@-])[a-z][\w-]{1,62}(?:\.[a-z][\w-]{1,62}){1,8}(?![\w@-])/gi;
/** An identifier such as `retryCount` or `retry_count`, unless it is the key of a field. */
const mixedCase = /(?<![\w.-])[A-Za-z]{0,30}(?:[a-z][A-Z]|[A-Za-z]_[A-Za-z])[A-Za-z_]{1,40}(?![\w=-]|":)/g;
/** A path of two to eight parts, such as `/etc/nginx/nginx.conf`. */
const absolutePath = /(?<![\w/:.])(?:\/[\w-]{1,40}(?:\.\w{1,12})?){2,8}/g;
/** A MAC or IPv6 address. A time has fewer colons, or no letter. */
const colonAddress =
  /(?<![\w:])(?=[\d:]{0,38}[a-f]|(?:\d\d:){5})[\da-f]{2,4}(?::[\da-f]{0,4}){2,6}:[\da-f]{1,4}(?!\w)/gi;
/** Captures the file and the line of a stack frame, such as `src/app.ts:12` or `app.py", line 12`. */
const frame =
  /(?<![\w./\\@-])([\w./\\@-]{1,180}\.(?:[cm]?[jt]sx?|py|go|rs|rb|php|java|kt|scala|cs|c|cc|cpp|exs?))(?::|", line |:line | on line )(\d{1,6})\b/g;
const libraryPath = /node_modules|(?:site|dist)-packages|\/lib\/python|\/(?:vendor|gems|pkg\/mod)\//;
const itemsMin = 3;
/** Every machine has these addresses. */
const ownAddress = /^(?:127\.0\.0\.1|0\.0\.0\.0)$/;

export const isCommit = (text: string) => /^commit [\da-f]{7,}: /i.test(text);
export const subjectOf = (text: string) => text.split('\n', 1)[0]!;

/** The values of `key=value` pairs, and the texts in JSON. */
export const listValues = (text: string) =>
  [...text.matchAll(field)].map(([, double, single, bare]) => double ?? single ?? bare!);

/** The clues of a record, of a table's row, or of the matching part of a passage. The surest come first. */
export function listClues(text: string, origin: 'log' | 'record' | 'row' | 'passage'): Clue[] {
  const identifiers = [
    ...findIdentifiers(text.replaceAll(colonAddress, ' ')),
    ...(text.match(colonAddress) ?? []),
  ]
    .filter((address) => !ownAddress.test(address))
    .sort((a, b) => b.length - a.length);
  const frames = listFrames(text);
  // The other names in a stack trace belong to the calling functions.
  const compounds = listCompounds(frames.length > 0 ? subjectOf(text) : text, origin === 'log');
  const cells = origin === 'row' ? text.split(/[,;\t|\n"]/).map((cell) => cell.trim()) : listValues(text);
  const values = [...cells.filter(isName), ...(origin === 'log' ? [] : (text.match(shortNumber) ?? []))];

  const as = (kind: Clue['kind'], texts: readonly string[]) => texts.map((text) => ({ text: text, kind }));
  if (origin === 'passage' && isLeaf(text)) {
    return as('identifier', [...frames, ...(identifiers.length > passageIdentifiersMax ? [] : identifiers)]);
  }

  // A bare number in a log may be a size or a time.
  const amounts = identifiers.filter((identifier) => origin === 'log' && /^\d{6,13}$/.test(identifier));
  return [
    ...as('identifier', [...frames, ...identifiers.filter((identifier) => !amounts.includes(identifier))]),
    ...as('compound', compounds),
    ...as('value', [...new Set([...values, ...amounts])]),
  ].slice(0, cluesMax.record);
}

const isLeaf = (text: string) =>
  findIdentifiers(text).length + listCompounds(text, false).length > passageIdentifiersMax;

function isName(value: string): boolean {
  if (value.length > nameCharsMax || !/^\p{L}.{2}/u.test(value)) return false;
  return weightOf(value.toLowerCase()) === 1 && findIdentifiers(value).length === 0;
}

/** The innermost frames of a stack trace as `FILE:LINE`, which a repository answers with that line and its commit. */
function listFrames(text: string): readonly string[] {
  const frames = [...text.matchAll(frame)]
    .map(([, path, line]) => `${path}:${line}`)
    .filter((location) => !libraryPath.test(location));
  // Python prints the innermost frame last.
  return [...new Set(text.includes('", line ') ? frames.reverse() : frames)].slice(0, cluesMax.frames);
}

/** A path also stands for its first two folders. A log names its own classes in every line. */
function listCompounds(text: string, isLog: boolean): readonly string[] {
  const paths = (text.match(absolutePath) ?? []).flatMap((path) => [path, path.split('/', 3).join('/')]);
  const names = [codeName, hyphenated, ...(isLog ? [] : [mixedCase])].flatMap(
    (form) => text.match(form) ?? [],
  );
  return [...new Set([...paths, ...names])].filter(
    (clue) => clue.length <= 2 * nameCharsMax && !isIdentifier(clue),
  );
}

/**
 * A short text's uncommon words, and then its longer phrases without stop words. Each clue has a word that the
 * question lacks.
 */
export function listPhrases(text: string, question: Terms): Clue[] {
  if (text.length > noteCharsMax || isLeaf(text)) return [];
  // Headings are left out. A token is a word, which may be joined like `api.example/v1`, or any other
  // character.
  const tokens =
    text.replaceAll(/^#+ .*$/gm, '').match(/[\p{L}\p{M}\d]+(?:[-_./@]+[\p{L}\d]+)*|[^ ]/gu) ?? [];
  const isWord = (token: string) => /^[\p{L}\p{M}]{2,20}$/u.test(token) && weightOf(token.toLowerCase()) > 0;
  const isNew = (word: string) => !question.has(stem(word.toLowerCase()));

  const phrases = new Set<string>();
  for (let size = 1; size <= phraseWordsMax; size += 1) {
    for (let at = 0; at + size <= tokens.length; at += 1) {
      const words = tokens.slice(at, at + size);
      if (words.every(isWord) && words.some(isNew) && isName(words.join(' '))) phrases.add(words.join(' '));
    }
  }
  return [...phrases].map((phrase) => ({ text: phrase, kind: 'phrase' }));
}

/** The phrases of a log's message, a commit's subject or a row's remarks, which may name a person, a host or a vendor. */
export function listFreeText(text: string, origin: 'line' | 'row', question: Terms): Clue[] {
  // A short cell is followed as a whole, and one word of a name would lead to namesakes.
  const remarks = listValues(text).filter((value) => value.split(' ').length > phraseWordsMax);
  const free =
    origin === 'row' ? remarks.join('; ') : subjectOf(text).replaceAll(/\w{0,64}=(?:"[^"]*"|\S*)/g, ';');
  return listPhrases(free, question)
    .filter((clue) => origin === 'line' || clue.text.includes(' '))
    .map((clue) => ({ ...clue, isFreeText: true }));
}

/**
 * The part of a passage that concerns the link, or else the question: the best rows or items of a list, or the best
 * paragraphs. The other parts would lead to unrelated records.
 */
export function focusOn(text: string, link: string | undefined, question: Terms, isTable: boolean): string {
  const lineCount = text.split('\n').filter((line) => /^[^#]/.test(line)).length;
  // A table is split into rows, and other text into paragraphs and list items.
  const parts = text.split(isTable ? '\n' : /\n\s*\n|\n(?=\s*(?:[-*•|]|\d+[.)]) )/);
  const isMixed = isTable || hasLookAlikes(text, lineCount) || isListOfSentences(parts);
  if (!isMixed && text.length <= noteCharsMax) return text;

  const units = parts.flatMap((part) => (hasLookAlikes(part, lineCount) ? splitSentences(part) : part));
  if (link !== undefined) return units.filter((unit) => hasWhole(unit, link)).join('\n');

  const scores = units.map((unit) => scoreNote([listTerms(unit)], question));
  const best = Math.max(...scores);
  const chosen = units.filter((_, at) => best > 0 && scores[at]! >= 0.8 * best).join('\n');
  // A long ticket names its request in another paragraph than its complaint.
  return isMixed || findIdentifiers(chosen).length > 0 || isLeaf(text) ? chosen : text;
}

/** The items of a list of sentences are about different things, unlike the fields of a form. */
function isListOfSentences(parts: readonly string[]): boolean {
  const items = parts.filter((part) => /^\s*[-*•] (?![^:\n]{1,24}:)/.test(part));
  return items.length >= itemsMin;
}

/** Identifiers of one kind have the same shape. */
export const shapeOf = (identifier: string) => identifier.replaceAll(/[\da-f]+/gi, '0');

/** Whether a text lists several things of one kind, such as `R1`, `R2` and `R4`. */
function hasLookAlikes(text: string, lineCount: number): boolean {
  const shapes = findIdentifiers(text).map(shapeOf);
  return lineCount > 1 && shapes.length - new Set(shapes).size >= 2;
}
