/**
 * The table of word vectors that `table/make-table.py` distils from the sentence model. Rows are read when a word is
 * met, so a node holds only the list of hashes and the words that it saw lately.
 *
 *   "AMPW"  version u32  count u32 │ count hashes of words, u32, rising │ count rows: rank u16, scale f32, 256 × 4 bits
 */
import { AmpError } from '../../protocol/errors.ts';

export const wordDimensions = 256;

/** Bytes of the table's file. */
export type ReadTable = (position: number, byteCount: number) => DataView;

/**
 * Looks up a word's vector, whose length grows with how informative the word is. Returns `undefined` for unknown words.
 */
export type WordTable = (word: string) => Float32Array | undefined;

const magic = 0x414d5057;
const headerBytes = 12;
const rowBytes = 6 + wordDimensions / 2;
/** Words whose vectors are kept, 1 KiB each. */
const keptWordsMax = 2_048;
/**
 * Words that may be typo-corrected. Shorter ones have too many neighbours, and longer ones are unlikely to be typos.
 */
const repairedChars = /^[a-z]{4,16}$/;
/** Forms that the table leaves out, since their base is in it. */
const endings = 's: es: ies:y ied:y ed:e ed: ing:e ing: ly: ness: est: iest:y'
  .split(' ')
  .map((pair) => pair.split(':') as [string, string]);

/** @throws AmpError AMP-2401 for a file that is no table of this release. */
export function readWordTable(read: ReadTable): WordTable {
  const header = read(0, headerBytes);
  if (header.getUint32(0) !== magic || header.getUint32(4) !== 1) {
    throw new AmpError('AMP-2401', 'The word table of the built-in embedder is not in format version 1.');
  }
  const count = header.getUint32(8);
  const hashes = read(headerBytes, 4 * count);
  // A file that was cut short fails now, and not at some word.
  read(headerBytes + count * (4 + rowBytes) - 1, 1);
  const kept = new Map<string, Float32Array | undefined>();

  function findRow(word: string): DataView | undefined {
    const wanted = hashWord(word);
    for (let low = 0, high = count; low < high;) {
      const middle = (low + high) >>> 1;
      const hash = hashes.getUint32(4 * middle);
      if (hash === wanted) return read(headerBytes + 4 * count + middle * rowBytes, rowBytes);
      if (hash < wanted) low = middle + 1;
      else high = middle;
    }
    return undefined;
  }

  function findCommonest(words: readonly string[]): DataView | undefined {
    return words.flatMap((word) => findRow(word) ?? []).sort((a, b) => a.getUint16(0) - b.getUint16(0))[0];
  }

  function lookUp(word: string): Float32Array | undefined {
    const row =
      findRow(word) ??
      listBases(word)
        .map(findRow)
        .find((view) => view !== undefined);
    if (row !== undefined) return addRows([row]);
    if (!repairedChars.test(word)) return undefined;
    const repaired = findCommonest(listNeighbours(word));
    if (repaired !== undefined) return addRows([repaired]);
    // Two words written as one: "gelcoat".
    for (let at = word.length - 3; at >= 3; at--) {
      const left = findRow(word.slice(0, at));
      const right = findRow(word.slice(at));
      if (left !== undefined && right !== undefined) return addRows([left, right]);
    }
    return undefined;
  }

  return (word) => {
    if (!kept.has(word)) {
      if (kept.size >= keptWordsMax) kept.clear();
      kept.set(word, lookUp(word));
    }
    return kept.get(word);
  };
}

function listBases(word: string): string[] {
  return endings
    .filter(([ending]) => word.length - ending.length >= 3 && word.endsWith(ending))
    .map(([ending, base]) => word.slice(0, -ending.length) + base);
}

/**
 * Lists spelling variants: one insertion, deletion or swap, and for long words one substitution. The first character is
 * kept.
 */
function listNeighbours(word: string): string[] {
  const words: string[] = [];
  for (let at = 1; at <= word.length; at++) {
    const before = word.slice(0, at);
    const after = word.slice(at + 1);
    words.push(before + after.charAt(0) + word.charAt(at) + after.slice(1));
    if (word.length > 4) words.push(before + after);
    for (const char of 'abcdefghijklmnopqrstuvwxyz') {
      words.push(before + char + word.slice(at));
      if (word.length > 6) words.push(before + char + after);
    }
  }
  return words;
}

/** The mean of the rows' vectors. */
function addRows(rows: readonly DataView[]): Float32Array {
  const vector = new Float32Array(wordDimensions);
  for (const row of rows) {
    const scale = row.getFloat32(2) / rows.length;
    for (let at = 0; at < wordDimensions; at += 2) {
      const byte = row.getUint8(6 + at / 2);
      vector[at]! += ((byte >> 4) - 7.5) * scale;
      vector[at + 1]! += ((byte & 15) - 7.5) * scale;
    }
  }
  return vector;
}

/** FNV-1a, as the script computes it. */
function hashWord(word: string): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < word.length; at++) hash = Math.imul(hash ^ word.charCodeAt(at), 0x01000193);
  return hash >>> 0;
}
