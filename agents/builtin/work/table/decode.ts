/** Bytes to text when nobody says which encoding: marks first, then proof (UTF-8), then what its letters look like. */
import { isUtf8 } from 'node:buffer';
import iconv from 'iconv-lite';
import { guessEncoding } from './encodings.ts';

export interface Decoded {
  readonly text: string;
  /** In small letters, as the web names it: `utf-8`, `utf-8-bom`, `utf-16le`, `windows-1250`. */
  readonly encoding: string;
  /** What was guessed, for whoever knows better. */
  readonly notes: readonly string[];
}

/** Decode a text file; `null` when the bytes are no text (an archive, an image, …). */
export function decodeText(bytes: Uint8Array): Decoded | null {
  if (bytes[0] === 0xef && bytes[1] === 0xbb && bytes[2] === 0xbf)
    return mostlyUtf8(bytes.subarray(3), 'utf-8-bom') ?? legacy(bytes.subarray(3));
  if (bytes[0] === 0xff && bytes[1] === 0xfe) return wide(bytes.subarray(2), 'utf-16le');
  if (bytes[0] === 0xfe && bytes[1] === 0xff) return wide(bytes.subarray(2), 'utf-16be');
  const unmarked = wideOf(bytes);
  if (unmarked !== null) return wide(bytes, unmarked);
  if (isBinary(bytes)) return null;
  const decoded = undouble(mostlyUtf8(bytes, 'utf-8') ?? legacy(bytes));
  return decoded.text.includes('\0') ? { ...decoded, text: decoded.text.replaceAll('\0', '') } : decoded;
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

/** What kind of file this is when it is no text; for the sentence that tells the asker. */
export function nameBinary(bytes: Uint8Array): string {
  return magicOf(bytes) ?? 'binary data; export it as CSV';
}

/** UTF-8, also with a few bytes that are none: they are read alone, so that they garble nothing else. */
function mostlyUtf8(bytes: Uint8Array, encoding: string): Decoded | null {
  const text = new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytes);
  // A file may hold the sign of a letter that was lost before.
  if (isUtf8(bytes)) return { text, encoding, notes: [] };
  let [good, bad] = [0, 0];
  // Latin-1 gives each byte its own character; whole sequences of UTF-8 become what they mean.
  const repaired = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
    .toString('latin1')
    .replace(
      /[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[\x80-\xff]/g,
      (sequence) => {
        const char = sequence.length === 1 ? '\ufffd' : Buffer.from(sequence, 'latin1').toString('utf8');
        if (!char.includes('\ufffd')) {
          good += 1;
          return char;
        }
        bad += 1;
        return iconv.decode(Buffer.from(sequence, 'latin1'), 'windows-1252');
      },
    );
  if (good < bad * 4) return null;
  const notes = [`${bad} of its letters ${bad === 1 ? 'is' : 'are'} not UTF-8; read as windows-1252.`];
  return { text: repaired, encoding, notes };
}

/** `GenÃ¨ve`: UTF-8 that somebody read as windows-1252 and saved as UTF-8 once more. */
function undouble(decoded: Decoded): Decoded {
  if (!/[ÃÂÄÅ][\u0080-\u00bf\u0152-\u2122]/.test(decoded.text)) return decoded;
  const bytes = iconv.encode(decoded.text, 'windows-1252');
  const text = bytes.toString('utf8');
  // Any letter that was right would be a byte too few.
  if (text.includes('\ufffd') || iconv.decode(bytes, 'windows-1252') !== decoded.text) return decoded;
  return { ...decoded, text, notes: ['Its letters had been saved as UTF-8 twice; mended.'] };
}

function legacy(bytes: Uint8Array): Decoded {
  const encoding = guessEncoding(bytes);
  const text = iconv.decode(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length), encoding);
  const notes = [
    `The letters are not UTF-8; the encoding ${encoding} was guessed from them. Save the file as UTF-8 if names look wrong.`,
  ];
  return { text, encoding, notes };
}

function wide(bytes: Uint8Array, encoding: 'utf-16le' | 'utf-16be'): Decoded {
  return { text: new TextDecoder(encoding).decode(bytes), encoding, notes: [] };
}

/** Bytes looked at when guessing (judgement: more than any header, less than a millisecond). */
const probeBytes = 4096;

/** UTF-16 without a mark: read in the right order it holds line ends, digits or spaces, and no control characters. */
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

/** Control characters other than tabs, line ends and page feeds. */
function isControl(byte: number): boolean {
  return byte < 32 && (byte < 9 || byte > 13);
}

function shareOf(bytes: Uint8Array, is: (byte: number) => boolean): number {
  return bytes.reduce((count, byte) => count + Number(is(byte)), 0) / Math.max(1, bytes.length);
}

/** One odd byte in a hundred is left over from some export; more are no text. */
function isBinary(bytes: Uint8Array): boolean {
  return magicOf(bytes) !== undefined || shareOf(bytes.subarray(0, probeBytes), isControl) > 0.01;
}
