/**
 * Decodes text files whose encoding is not declared: byte order marks, UTF-16, Windows and DOS code pages, Shift-JIS and
 * other East Asian encodings. Every text file that a user provides goes through here.
 *
 * @example
 * const text = decodeText(bytes)?.text; // undefined for binary data
 */
export {
  type Decoded,
  decodeMixed,
  decodeSavedText,
  decodeText,
  encodingAdvice,
  isEncoding,
} from './decode-text.ts';
export { decodeSavedAscii, decodeUtf8 } from './decode-unicode.ts';
export { nameBinary } from './name-binary.ts';
