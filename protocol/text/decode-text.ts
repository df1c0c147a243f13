/** Turns the bytes of a file into text. `jschardet` detects the encoding, and `iconv-lite` decodes it. */
// The library's build for Node.js needs streams, which a simulated program lacks.
import iconv from 'iconv-lite/web';
import { detect } from 'jschardet';
import { decodeUtf8 } from './decode-unicode.ts';

export interface Decoded {
  /** Without the byte order mark. Line ends and Unicode normalization are unchanged. */
  readonly text: string;
  /** In lower case: `utf-8`, `utf-16le`, `windows-1250`, `cp932`. */
  readonly encoding: string;
  /** Sentences for the user. Empty unless the encoding is in doubt. */
  readonly notes: readonly string[];
}

/** The encodings that people save files in. With all that the detector knows, it takes a euro sign for DOS Hebrew. */
const detectEncodings = [
  ...['utf-8', 'utf-8-sig', 'utf-16', 'utf-16-le', 'utf-16-be', 'ascii'],
  ...['cp1250', 'cp1251', 'cp1252', 'cp1253', 'cp1254', 'cp1255', 'cp1256', 'cp1257', 'cp874'],
  ...['cp850', 'cp852', 'cp866', 'iso8859-2', 'koi8-u', 'mac-roman', 'mac-cyrillic'],
  ...['cp932', 'euc_jis_2004', 'gb18030', 'big5hkscs', 'cp949'],
];
// biome-ignore lint/suspicious/noControlCharactersInRegex: text has none of these, and UTF-16 has zeros
const mayBeBinary = /^%PDF|[\0-\x08\x0e-\x1a]/;
const utf8Sequence = /[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}/;
/** A run of UTF-8 sequences, or else a single byte above 127. */
const beyondAscii = new RegExp(`(?:${utf8Sequence.source}){1,64}|[\\x80-\\xff]`, 'g');
/** The detector's own threshold for a candidate. */
const confidenceMin = 0.2;
/** The encoding assumed for stray bytes. It includes Latin-1. */
const usualEncoding = 'windows-1252';

/**
 * Decodes a text file. Returns `null` for binary data, such as an archive, an image or a PDF.
 * @param stated the encoding of the file, unless it is in Unicode
 */
export function decodeText(bytes: Uint8Array, stated?: string): Decoded | null {
  const valid = decodeUtf8(bytes)?.replace(/^\ufeff/, '');
  const asUtf8 = valid === undefined ? undefined : { text: valid, encoding: 'utf-8', notes: [] };
  // The detector's first call takes a tenth of a second.
  if (asUtf8 !== undefined && !mayBeBinary.test(asUtf8.text)) return asUtf8;

  const { encoding, confidence } = detectEncoding(bytes);
  if (encoding === undefined) return null;
  if (encoding.startsWith('utf-16')) {
    // The detector takes much binary data with zeros for UTF-16 without a byte order mark.
    const text = iconv.decode(bytes, encoding);
    const isText = bytes[0]! >= 0xfe || (/\s/.test(text) && !mayBeBinary.test(text));
    return isText ? { text, encoding, notes: [] } : null;
  }
  if (asUtf8 !== undefined) return asUtf8;

  const repaired = repairUtf8(bytes, stated ?? usualEncoding);
  if (repaired !== undefined) return repaired;
  if (stated !== undefined) return { text: iconv.decode(bytes, stated), encoding: stated, notes: [] };

  const doubt = `Its characters are not UTF-8, and the encoding ${encoding} is an uncertain guess. If names look wrong, save it as UTF-8, or state its encoding.`;
  return { text: iconv.decode(bytes, encoding), encoding, notes: confidence < confidenceMin ? [doubt] : [] };
}

function detectEncoding(bytes: Uint8Array): {
  readonly encoding: string | undefined;
  readonly confidence: number;
} {
  let found = detect(bytes, { detectEncodings });
  // The detector reads only the start of a long file.
  const foreignAt = found.encoding === 'ascii' ? bytes.findIndex((byte) => byte > 127) : -1;
  if (foreignAt >= 0) {
    found = detect(bytes.subarray(bytes.lastIndexOf(0x0a, foreignAt) + 1), { detectEncodings });
  }

  const name = found.encoding?.toLowerCase().replace('utf-16-', 'utf-16');
  const marked = bytes[0] === 0xfe ? 'utf-16be' : 'utf-16le';
  return { encoding: name === 'utf-16' ? marked : name, confidence: found.confidence };
}

/** Returns `undefined` if more than a fifth of the file's characters beyond ASCII are not UTF-8. */
function repairUtf8(bytes: Uint8Array, other: string): Decoded | undefined {
  const { text, validCount, strayCount } = decodeMixed(bytes, other);
  if (validCount < 4 * strayCount) return undefined;

  const note = `Some of its characters are not UTF-8, and were read as ${other}.`;
  return { text: text.replace(/^\ufeff/, ''), encoding: 'utf-8', notes: [note] };
}

/** Decodes UTF-8, and each stray byte in the `other` encoding. The counts are of the characters beyond ASCII. */
export function decodeMixed(bytes: Uint8Array, other = usualEncoding) {
  const strayChars = new Map<string, string>();
  let validCount = 0;
  let strayCount = 0;

  // With one character for each byte, a regular expression finds the sequences.
  const byteChars = new TextDecoder('utf-16le').decode(new Uint16Array(bytes));
  const text = byteChars.replace(beyondAscii, (found, at: number) => {
    const sequence = bytes.subarray(at, at + found.length);
    const valid = found.length > 1 ? decodeUtf8(sequence) : undefined;
    if (valid !== undefined) {
      validCount += valid.length;
      return valid;
    }

    strayCount += 1;
    return strayChars.getOrInsertComputed(found, () => iconv.decode(sequence, other));
  });
  return { text, validCount, strayCount };
}

/** Decodes a file that must be text. Binary data is decoded as UTF-8, so that the file's parser reports the error. */
export function decodeSavedText(bytes: Uint8Array): string {
  return decodeText(bytes)?.text ?? new TextDecoder().decode(bytes);
}

export const isEncoding = (name: string) => iconv.encodingExists(name);

export const encodingAdvice = 'An encoding has a name such as windows-1252, cp850 or shift_jis';
