/** The text of a file as editors and spreadsheets save it: UTF-8 or UTF-16, with a byte order mark, or Windows-1252. */
import { isUtf8 } from 'node:buffer';

const encodingsByMark: Readonly<Record<string, string>> = { '255,254': 'utf-16le', '254,255': 'utf-16be' };

export function decodeFile(bytes: Uint8Array): string {
  const marked = encodingsByMark[`${bytes[0]},${bytes[1]}`];
  return new TextDecoder(marked ?? (isUtf8(bytes) ? 'utf-8' : 'windows-1252')).decode(bytes);
}
