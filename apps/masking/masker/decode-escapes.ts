/** Removes one layer of the encodings that hide a credential from a pattern: CSV quotes, colours, JSON escapes and percent signs. */

/** A text that was derived from another one. */
export interface DerivedText {
  readonly text: string;
  /** The range of the original from which this range came. */
  locate(start: number, end: number): { readonly start: number; readonly end: number };
}

const escapes =
  // biome-ignore lint/suspicious/noControlCharactersInRegex: terminals' colour codes begin with ESC
  /(?:\x1b|\\u001[bB]|\\x1[bB]|[\\#]033)\[[\d;]{0,40}[A-Za-z]|(?:\\u00|%)[0-7][\da-fA-F]|\\["\\/nrt]/g;
/** The start of a quoted CSV cell with a doubled quotation mark. An empty string of JSON does not look like this. */
const quotedCell = /(?:^|[,;\t])"[^"]+""(?<!\\""(?=[,}\]]))/;
const controls: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t' };

function decode(code: string): string {
  if (code.length === 2) return controls[code[1]!] ?? code[1]!;
  if (code.includes('[')) return '';
  const character = String.fromCharCode(Number.parseInt(code.slice(-2), 16));
  // Encoders never escape word characters, dots or hyphens. The prefilter relies on that, so these stay
  // encoded.
  return /[\w.-]/.test(character) ? code : character;
}

export function decodeEscapes(original: string): DerivedText {
  /** From each of these positions on, the original is ahead by the shift with the same index. */
  const starts = [0];
  const shifts = [0];
  let lineStart = 0;

  function replace(code: string, at: number): string {
    const decoded = decode(code);
    const shift = shifts.at(-1)! + code.length - decoded.length;
    starts.push(lineStart + at + code.length - shift);
    shifts.push(shift);
    return decoded;
  }

  const lines = original.split('\n').map((line) => {
    const isCsv = line.includes('""') && quotedCell.test(line);
    const decoded = line.replaceAll(isCsv ? /""/g : escapes, replace);
    lineStart += line.length + 1;
    return decoded;
  });

  const text = lines.join('\n');
  const toOriginal = (at: number) => at + shifts[findSegment(starts, at)]!;
  return { text, locate: (start, end) => ({ start: toOriginal(start), end: toOriginal(end) }) };
}

/** The index of the last of the ascending `starts` that is not after `at`. */
export function findSegment(starts: readonly number[], at: number): number {
  let low = 0;
  for (let high = starts.length; high - low > 1;) {
    const middle = (low + high) >>> 1;
    if (starts[middle]! <= at) low = middle;
    else high = middle;
  }
  return low;
}
