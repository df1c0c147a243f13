/** Finds identifiers, such as request ids, addresses and order numbers, by their shape alone. */

const uuid = /[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}/gi;
const wholeUuid = new RegExp(`^${uuid.source}$`, 'i');
/** Scripts without spaces end a token, so only these letters are part of one. */
const part = String.raw`[\p{sc=Latin}\p{sc=Cyrillic}\p{sc=Greek}\d]`;
const token = new RegExp(String.raw`${part}+(?:(?:[-_]{1,2}|[.@]|(?<=\d)/(?=\d))${part}+)*`, 'gu');
const date = String.raw`(?:\d{4}([-/.])\d\d\1\d\d|\d\d?([-/.])\d\d?\2\d{4}|\d\d/\d\d/\d\d|\d\d/\w{3}/\d{4})`;
const clock = String.raw`\d\d?[:.]\d\d[:.]\d\d(?:[.,:]\d+)?(?:Z|[+-]\d\d:?\d\d)?`;
const timestamps = new RegExp(
  String.raw`(?<![\w./-])${date}(?:[T_:-]${clock}|T\d\d:\d\dZ?)?(?![\w-])|(?<![\w.])(?:\d{8}-|\d\d-\d\d )?\d\d?:\d\d:\d\d(?:[.,:]\d+)?Z?`,
  'g',
);
/** Short integers, decimals, ranges, and amounts with a unit such as `4m12s`, `512MiB` and `30-day`. */
const quantity =
  /^(?:\d{1,5}|\d+\.\d+|\d{1,4}[-/]\d{1,2}|\d{1,3}(?:\.\d+)?(?:-\p{L}+)+|\d{1,5}(?:\.\d+)?\p{L}{1,3}|(?:\d+(?:\.\d+)?[mnu]?[hms])+)$/u;
const shortCode = /^\p{Lu}{1,2}-?\d{1,2}$/u;
/** Matches a class name, whose only digit may be the version of a package, as in `org.acme.v2.Handler`. */
const className = /^[a-z]+(?:\.\w+){2,}\.[A-Z][a-z][A-Za-z]*$/;
const charsMax = 200;

const joinedBefore = new RegExp(`${part}(?:[-_]{1,2})?$|\\d\\.$`, 'u');
const joinedAfter = new RegExp(`^(?:[-_]{1,2})?${part}|^\\.\\d`, 'u');

/** Whether a token has a digit, two hyphens or an `@`, and is no quantity. A short code such as `R4` counts too. */
export function isIdentifier(word: string): boolean {
  if (word.length < 4) return shortCode.test(word);
  if (word.length > charsMax || className.test(word)) return false;
  return /[\d@]|-.+-/.test(word) && !/\s/.test(word) && !quantity.test(word);
}

/** The distinct identifiers of a text, in order. A UUID is returned without its prefix, which other systems often omit. */
export function findIdentifiers(text: string): string[] {
  const tokens = text.replaceAll(timestamps, ' ').match(token) ?? [];
  return [...new Set(tokens.flatMap((word) => word.match(uuid) ?? word).filter(isIdentifier))];
}

/** The position of `wanted` as a whole token, in any case, or -1. `sw-7` is neither in `sw-70` nor in `old-sw-7`. */
export function indexOfWhole(text: string, wanted: string): number {
  const lower = text.toLowerCase();
  const needle = wanted.toLowerCase();
  if (needle === '') return -1;

  for (let at = lower.indexOf(needle); at >= 0; at = lower.indexOf(needle, at + 1)) {
    // People shorten a UUID to its first eight digits.
    if (needle.length === 8 && wholeUuid.test(lower.slice(at, at + 36))) return at;

    const before = lower.slice(Math.max(0, at - 3), at);
    const after = lower.slice(at + needle.length, at + needle.length + 3);
    // In a line of JSON or a URL, an escape may stand right before the token. People omit a long number's prefix.
    const isStart =
      /\\[nrt]$|%[0-7][\da-f]$/.test(before) || (/^\d{6,}$/.test(needle) && /\p{L}[-_]+$/u.test(before));
    const isJoined = (joinedBefore.test(before) && !isStart) || joinedAfter.test(after);
    const isInsidePath = (/\d\/$/.test(before) || /^\/\d/.test(after)) && /^[\d/]+$/.test(needle);
    const isFragment = isJoined || (isInsidePath && needle.length < 6);
    if (!isFragment || wholeUuid.test(needle)) return at;
  }
  return -1;
}

export const hasWhole = (text: string, wanted: string) => indexOfWhole(text, wanted) >= 0;

/** Databases often store a UUID without its hyphens. */
export const listSpellings = (identifier: string) =>
  wholeUuid.test(identifier) ? [identifier, identifier.replaceAll('-', '')] : [identifier];

/**
 * Whether a text has a distinctive identifier in another spelling, or as a part of a longer name, as `invoice_ord-70008.pdf`
 * has `ord-70008`. Such a record ranks below one with the whole token.
 */
export function hasPart(text: string, identifier: string): boolean {
  if (!/^[\w-]{7,}$/.test(identifier) || identifier.replaceAll(/\D/g, '').length < 5) return false;
  const lower = text.toLowerCase();
  return listSpellings(identifier.toLowerCase()).some(
    (spelling) =>
      lower.includes(spelling) &&
      new RegExp(String.raw`(?<![a-z\d]|\d\.)${spelling}(?![a-z\d]|\.\d)`).test(lower),
  );
}
