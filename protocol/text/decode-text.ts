/** Detects a file's encoding: first by its byte order mark, then by valid UTF-8, then by character statistics. */
import { decodeAs } from './code-pages.ts';
import { guessEncoding } from './guess-encoding.ts';

export interface Decoded {
  /** Without the byte order mark. Line ends and Unicode normalization are unchanged. */
  readonly text: string;
  /** In lower case: `utf-8`, `utf-8-bom`, `utf-16le`, `windows-1250`, `shift_jis`. */
  readonly encoding: string;
  /** Sentences for the user about what was guessed. Empty when the encoding is certain. */
  readonly notes: readonly string[];
}

/** Decodes a text file. Returns `null` for binary data, such as an archive, an image or a PDF. */
export function decodeText(bytes: Uint8Array): Decoded | null {
  if (bytes[0] === 0xef && bytes[1] === 0xbb && bytes[2] === 0xbf)
    return mostlyUtf8(bytes.subarray(3), 'utf-8-bom') ?? legacy(bytes.subarray(3));
  if (bytes[0] === 0xff && bytes[1] === 0xfe) return wide(bytes.subarray(2), 'utf-16le');
  if (bytes[0] === 0xfe && bytes[1] === 0xff) return wide(bytes.subarray(2), 'utf-16be');
  const unmarked = wideOf(bytes);
  if (unmarked !== null) return wide(bytes, unmarked);
  return isBinary(bytes) ? null : (mostlyUtf8(bytes, 'utf-8') ?? legacy(bytes));
}

/** Decodes a file that must be text. Binary data is decoded as UTF-8, so that the file's parser reports the error. */
export function decodeSavedText(bytes: Uint8Array): string {
  return decodeText(bytes)?.text ?? new TextDecoder().decode(bytes);
}

/** Decodes a file of ASCII, such as a token, which an editor may have saved as UTF-16. It needs no table of encodings. */
export function decodeSavedAscii(bytes: Uint8Array): string {
  if (bytes[0] === 0xff && bytes[1] === 0xfe) return new TextDecoder('utf-16le').decode(bytes);
  if (bytes[0] === 0xfe && bytes[1] === 0xff) return new TextDecoder('utf-16be').decode(bytes);
  return new TextDecoder(wideOf(bytes) ?? 'utf-8').decode(bytes);
}

/** Decodes valid UTF-8 exactly. Returns `undefined` for any other bytes. */
export function decodeUtf8(bytes: Uint8Array): string | undefined {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    return undefined;
  }
}

const magics: readonly (readonly [mark: string, name: string])[] = [
  ['PK\x03\x04', 'a zip archive or an office document'],
  ['%PDF', 'a PDF document; export its tables as CSV'],
  ['\x1f\x8b', 'gzip-compressed'],
  ['\x89PNG', 'an image'],
  ['\xff\xd8\xff', 'an image'],
  ['GIF8', 'an image'],
  ['PAR1', 'a Parquet file'],
  ['SQLite format 3', 'an SQLite database; export its tables as CSV'],
  ['BZh', 'bzip2-compressed; unpack it first'],
  ['\xfd7zXZ', 'xz-compressed; unpack it first'],
  ['7z\xbc\xaf', 'a 7z archive; unpack it first'],
  ['Rar!', 'a rar archive; unpack it first'],
];

function magicOf(bytes: Uint8Array): string | undefined {
  const head = String.fromCharCode(...bytes.subarray(0, 16));
  return magics.find(([mark]) => head.startsWith(mark))?.[1];
}

/** Names the format of binary data, for an error message. */
export function nameBinary(bytes: Uint8Array): string {
  return magicOf(bytes) ?? 'binary data; export it as CSV';
}

/** Accepts UTF-8 with a few stray bytes, which are read as Windows-1252. */
function mostlyUtf8(bytes: Uint8Array, encoding: string): Decoded | null {
  const valid = decodeUtf8(bytes);
  if (valid !== undefined) return { text: valid, encoding, notes: [] };
  let [good, bad] = [0, 0];
  const sequences = /[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[\x80-\xff]/g;
  const known = new Map<string, { readonly char: string; readonly isUtf8: boolean }>();
  // One character per byte, so that a regular expression can find the UTF-8 sequences.
  const text = new TextDecoder('utf-16le').decode(new Uint16Array(bytes)).replace(sequences, (found, at) => {
    let read = known.get(found);
    if (read === undefined) {
      const sequence = bytes.subarray(at, at + found.length);
      const char = decodeUtf8(sequence);
      read = { char: char ?? decodeAs(sequence, 'windows-1252')!, isUtf8: char !== undefined };
      known.set(found, read);
    }
    if (read.isUtf8) good += 1;
    else bad += 1;
    return read.char;
  });
  if (good < bad * 4) return null;
  const notes = [`${bad} of its characters ${bad === 1 ? 'is' : 'are'} not UTF-8; read as windows-1252.`];
  return { text, encoding, notes };
}

function legacy(bytes: Uint8Array): Decoded {
  const encoding = guessEncoding(bytes);
  const text = decodeAs(bytes, encoding)!;
  const notes = [
    `The characters are not UTF-8; the encoding ${encoding} was guessed from them. Save the file as UTF-8 if names look wrong.`,
  ];
  return { text, encoding, notes };
}

function wide(bytes: Uint8Array, encoding: 'utf-16le' | 'utf-16be'): Decoded {
  return { text: new TextDecoder(encoding).decode(bytes), encoding, notes: [] };
}

/** The sample size for detection: longer than any header, and scanned in under a millisecond. */
const probeBytes = 4096;

/** Detects UTF-16 without a byte order mark: in the right byte order it has ASCII and no control characters. */
function wideOf(bytes: Uint8Array): 'utf-16le' | 'utf-16be' | null {
  const probe = bytes.subarray(0, probeBytes);
  if (bytes.length % 2 === 1 || magicOf(bytes) !== undefined || shareOf(probe, isZero) < 0.02) return null;
  let best: { encoding: 'utf-16le' | 'utf-16be'; usual: number } | null = null;
  for (const encoding of ['utf-16le', 'utf-16be'] as const) {
    const text = new TextDecoder(encoding).decode(probe);
    const odd = text.match(/(?![\t\n\r])[\p{Cc}\p{Cn}\p{Co}\ufffd]/gu)?.length ?? 0;
    const usual = text.match(/[\t\n\r\x20-\x7e]/g)?.length ?? 0;
    if (odd <= text.length / 100 && usual > (best?.usual ?? 0)) best = { encoding, usual };
  }
  return best?.encoding ?? null;
}

function isZero(byte: number): boolean {
  return byte === 0;
}

/** Control characters other than tabs, line ends, form feeds and the escape of terminal colours. */
function isControl(byte: number): boolean {
  return byte < 32 && (byte < 9 || byte > 13) && byte !== 27;
}

function shareOf(bytes: Uint8Array, is: (byte: number) => boolean): number {
  return bytes.reduce((count, byte) => count + Number(is(byte)), 0) / Math.max(1, bytes.length);
}

/** Exports leave a few stray control bytes in text files, so up to 1 % is tolerated. */
function isBinary(bytes: Uint8Array): boolean {
  return magicOf(bytes) !== undefined || shareOf(bytes.subarray(0, probeBytes), isControl) > 0.01;
}
