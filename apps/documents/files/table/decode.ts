/** Prepares the text of a data file for a parser. */
import { type Decoded, decodeText } from '../../../../protocol/text/index.ts';

export { nameBinary } from '../../../../protocol/text/index.ts';

/** Drops the NUL characters with which some exports pad their cells. Returns `null` for binary data. */
export function decodeUnpadded(bytes: Uint8Array, encoding?: string): Decoded | null {
  const decoded = decodeText(bytes, encoding);
  return decoded && { ...decoded, text: decoded.text.replaceAll('\0', '') };
}

/** Converts a CSV file to UTF-8 if its owner has stated an encoding, so that no later step guesses. */
export function applyEncoding(name: string, bytes: Buffer, encoding: string | undefined): Buffer {
  const text =
    encoding !== undefined && /\.[ct]sv$/i.test(name) ? decodeText(bytes, encoding)?.text : undefined;
  return text === undefined ? bytes : Buffer.from(text);
}
