/** Finds private keys in PEM format, also if they are encrypted, cut off, quoted, or logged line by line. */
import type { FoundCredential } from './found-credential.ts';

const kind = 'private-key';
/**
 * Captures the body of a PEM private key: up to three header lines, then Base64. Line breaks may be
 * escaped, as in JSON.
 */
const plainKey =
  /-----BEGIN ?[A-Z ]{0,20}PRIVATE KEY(?: BLOCK)?-----(?:\s|\\{1,4}[rn]){0,80}((?:[\w-]{1,20}: .{1,80}\s{1,4}){0,3}(?:[A-Za-z\d+/]{12}|[A-Za-z\d+/]{3,11}(?![^\r\n\\=]))(?:[A-Za-z\d+/=\s]|\\(?!\\{0,4}")){0,12000})/dg;
const marker = /-----(BEGIN|END) ?[A-Z ]{0,20}PRIVATE KEY/g;
/** A key of 8,192 bits with a log's prefix on each line. */
const keyCharsMax = 24_000;
/** PEM has 64 characters in a line, and OpenSSH 70. */
const fullLine = /(?<!\\)[A-Za-z\d+/]{60,}=*|(?<=\\n)[A-Za-z\d+/]{60,}=*/g;

export function* findPrivateKeys(text: string): Generator<FoundCredential> {
  for (const match of text.matchAll(plainKey)) {
    const [start, end] = match.indices![1]!;
    yield { start, end, kind };
  }

  // A chunk of a log may have only one of a key's two markers.
  const markers = [...text.matchAll(marker)];
  for (const [at, { 1: side, index }] of markers.entries()) {
    if (side === 'BEGIN') {
      yield* findLines(text, index, Math.min(index + keyCharsMax, markers[at + 1]?.index ?? Infinity));
    } else if (at === 0) {
      yield* findLines(text, Math.max(0, index - keyCharsMax), index);
    }
  }
}

function* findLines(text: string, from: number, to: number): Generator<FoundCredential> {
  const part = text.slice(from, to);
  const runs = [...part.matchAll(fullLine)].filter(([run]) => !/^[\da-f]+$/.test(run));
  for (const { 0: run, index } of runs) yield { start: from + index, end: from + index + run.length, kind };

  // The last line is shorter, and starts in the same column.
  const last = runs.at(-1)?.index;
  if (last === undefined || !text.startsWith('-----END', to)) return;
  const nextLine = part.indexOf('\n', last) + 1;
  const start = nextLine + last - (part.lastIndexOf('\n', last) + 1);
  const rest = nextLine === 0 ? undefined : /^[A-Za-z\d+/=]{4,}/.exec(part.slice(start))?.[0];
  if (rest !== undefined) yield { start: from + start, end: from + start + rest.length, kind };
}
