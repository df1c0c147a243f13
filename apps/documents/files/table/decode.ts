/** Decodes a data file and repairs two common export defects: NUL padding and doubly encoded UTF-8. */
import iconv from 'iconv-lite';
import { type Decoded, decodeText as decodeUnchanged } from '../../../../protocol/text/index.ts';

export { nameBinary } from '../../../../protocol/text/index.ts';

/** Returns `null` for binary data. */
export function decodeText(bytes: Uint8Array, encoding?: string): Decoded | null {
  const decoded = decodeUnchanged(bytes, encoding);
  if (decoded === null) return null;
  const repaired = repairDoubleEncoding(decoded);
  return { ...repaired, text: repaired.text.replaceAll('\0', '') };
}

/** `GenÃ¨ve`: UTF-8 that was read as Windows-1252 and saved as UTF-8 again. */
function repairDoubleEncoding(decoded: Decoded): Decoded {
  if (!/[ÃÂÄÅ][\u0080-\u00bf\u0152-\u2122]/.test(decoded.text)) return decoded;
  const bytes = iconv.encode(decoded.text, 'windows-1252');
  const text = new TextDecoder().decode(bytes);
  // A correctly encoded character would leave an invalid sequence.
  if (text.includes('\ufffd') || iconv.decode(bytes, 'windows-1252') !== decoded.text) return decoded;
  return { ...decoded, text, notes: ['Its text had been encoded as UTF-8 twice; repaired.'] };
}

/** Converts a CSV file to UTF-8 if its owner has stated an encoding, so that no later step guesses. */
export function applyEncoding(name: string, bytes: Buffer, encoding: string | undefined): Buffer {
  const text =
    encoding !== undefined && /\.[ct]sv$/i.test(name) ? decodeUnchanged(bytes, encoding)?.text : undefined;
  return text === undefined ? bytes : Buffer.from(text);
}
