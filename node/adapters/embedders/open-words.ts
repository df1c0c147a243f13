/** The vectors that every node computes synchronously, from the lexicon and the word table. */
import { openSync, readSync } from 'node:fs';
import { createBuiltinVectors } from '../../../discovery/builtin-vectors.ts';
import {
  createBuiltinEmbedder,
  createSimilarity,
  createWordsEmbedder,
  readWordTable,
  sumWords,
  type WordTable,
} from '../../../discovery/embed/index.ts';
import type { VectorSource } from '../../../discovery/vector-source.ts';
import { AmpError } from '../../../protocol/errors.ts';

const tableFile = new URL('../../../discovery/embed/table/words.bin', import.meta.url);

/**
 * Opens the word embedder. `textsMax` is the cache size, at 3 KiB per text. It can be small, because most texts are
 * one-off queries; `common`, which compares claims, has a larger cache.
 * @throws AmpError AMP-2401 when the table is missing or damaged.
 */
export function openWordVectors(builtin = createBuiltinEmbedder(), textsMax = 256): VectorSource {
  const embedder = createWordsEmbedder(builtin, readWordTable(readTable));
  return {
    ...createBuiltinVectors({ embedder, textsMax }),
    common: createBuiltinVectors({ embedder: builtin, textsMax: Math.max(2_000, textsMax) }),
  };
}

/** How near two texts are, 0 to 1, as a node judges it when it wakes agents. */
export function createWordSimilarity(): (left: string, right: string) => number {
  return createSimilarity(openWordVectors());
}

/** A similarity function that uses only the word table and so starts instantly. It suits short-lived commands. */
export function createTableSimilarity(): (left: string, right: string) => number {
  let table: WordTable | undefined;
  return (left, right) => {
    table ??= readWordTable(readTable);
    const a = sumWords(left, table);
    const b = sumWords(right, table);
    return Math.max(
      0,
      a.reduce((sum, value, at) => sum + value * b[at]!, 0) / (Math.hypot(...a) * Math.hypot(...b) || 1),
    );
  };
}

/** Open as long as the process lives, for all its nodes: an upgrade may replace the file meanwhile. */
let file: number | undefined;

function readTable(position: number, byteCount: number): DataView {
  const bytes = new DataView(new ArrayBuffer(byteCount));
  try {
    file ??= openSync(tableFile, 'r');
    if (readSync(file, bytes, 0, byteCount, position) < byteCount) throw new Error('it ends too early');
    return bytes;
  } catch (cause) {
    throw new AmpError(
      'AMP-2401',
      `The word table of the built-in embedder cannot be read: ${String(cause)}.`,
      {},
      cause,
    );
  }
}
