/** Sanitizes agent-supplied text for terminals, logs and shells, so that it cannot move the cursor or hide content. */

/** Control characters, bidirectional marks, line separators and zero-width characters. */
const hidden = /[\p{Cc}\p{Zl}\p{Zp}\p{DI}\ufff9-\ufffb]/gu;
/** Invisible line-break hints, which can be removed from running text without loss. */
const wordBreaks = /[\u00ad\u200b\u2060\ufeff]/g;
/** Joiners and selectors that are legitimate next to emoji and to the characters of many scripts. */
const joiners = /\p{Variation_Selector}|[\u200c-\u200f]|\u061c/u;
/** A part of an emoji, or a letter of a script other than Latin, Greek and Cyrillic. */
const joined =
  /\p{Extended_Pictographic}|\p{Emoji_Modifier}|\ufe0f|\u20e3|(?![\p{Script=Latin}\p{Script=Greek}\p{Script=Cyrillic}\p{Script=Common}\p{Script=Inherited}])[\p{L}\p{M}]/u;
/** Unicode's pictures of the control characters: ␀ is the first. */
const pictures = 0x2400;

/** Makes hidden characters visible (ESC becomes `␛`, others like `<U+202E>`). Line feeds and tabs are preserved. */
export function printable(text: string): string {
  const plain = text.toWellFormed().replaceAll('\r\n', '\n').replace(wordBreaks, '');
  return plain.replace(hidden, (character, at) =>
    character === '\n' || character === '\t' ? character : show(character, at, plain),
  );
}

/** Sanitizes an already formatted row. Spaces are preserved, and a line feed becomes `␊`. */
export function printableRow(text: string): string {
  const plain = text.toWellFormed().replaceAll('\t', ' ');
  return plain.replace(hidden, show);
}

/** Sanitizes one field into a single line with collapsed whitespace, truncated to `charsMax` characters. */
export function printableLine(text: string, charsMax = Number.POSITIVE_INFINITY): string {
  const line = printableRow(text.replace(/[\s\u2800]+/g, ' ').trim());
  if (line.length <= charsMax) return line;
  return `${line
    .slice(0, charsMax - 1)
    .toWellFormed()
    .replace(/\uFFFD$/, '')
    .trimEnd()}…`;
}

/** Serializes to JSON with hidden characters escaped as `\u…`. Parsing it yields the same value. */
export function printableJson(value: unknown, indent?: number): string {
  return escapeHidden(JSON.stringify(value, null, indent), 'json');
}

/** Escapes the hidden characters in serialized JSON or XML, using that format's escapes. Line feeds are preserved. */
export function escapeHidden(text: string, format: 'json' | 'xml'): string {
  return text.replace(hidden, (character) => {
    if (character === '\n') return character;
    if (format === 'xml') return `&#x${hex(character.codePointAt(0)!)};`;
    return character.replaceAll(/[\s\S]/g, (unit) => `\\u${hex(unit.charCodeAt(0))}`);
  });
}

function show(character: string, at: number, whole: string): string {
  const code = character.codePointAt(0)!;
  if (code < 0x20) return String.fromCharCode(pictures + code);
  if (code === 0x7f) return '␡';
  if (joiners.test(character)) {
    const before = [...whole.slice(Math.max(0, at - 2), at)].at(-1) ?? '';
    const after = String.fromCodePoint(whole.codePointAt(at + character.length) ?? 0);
    if (joined.test(before) || joined.test(after)) return character;
  }
  return `<U+${hex(code).toUpperCase()}>`;
}

function hex(code: number): string {
  return code.toString(16).padStart(4, '0');
}
