/**
 * Decodes text files whose encoding is not declared: byte order marks, UTF-16, Windows and DOS code pages, Shift-JIS and
 * other East Asian encodings. Every text file that a user provides goes through here.
 *
 * @example
 * const text = decodeText(bytes)?.text; // undefined for binary data
 */
export { decodeAs, encodeAs } from './code-pages.ts';
export {
  type Decoded,
  decodeSavedAscii,
  decodeSavedText,
  decodeText,
  decodeUtf8,
  nameBinary,
} from './decode-text.ts';
