/** Compiles the built-in embedder's lexicon during the build. At run time, that would be a quarter of a node's start. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { CompiledLexicon } from '../discovery/embed/compile-lexicon.ts';
import { hashText } from '../discovery/embed/hash.ts';
import type { Table, Tables } from '../discovery/embed/vocabulary.ts';

export function writeCompiledLexicon(folder: string, { concepts, codes, tables }: CompiledLexicon): void {
  const { deletions: _, ...stored } = tables;
  const texts = Object.entries(stored).map(([name, table]) => [name, packTable(table)]);
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, 'lexicon.json'), JSON.stringify({ concepts, texts }));
  writeFileSync(join(folder, 'codes.bin'), codes);
}

/** Computing the DHT's codebook would block a node for most of a second, when its mesh has just grown. */
export function writeDirections(folder: string, space: string, directions: readonly Float32Array[]): void {
  writeFileSync(
    join(folder, `${space}.bin`),
    new Float32Array(directions.flatMap((direction) => [...direction])),
  );
}

export function readCompiledLexicon(folder: URL): CompiledLexicon {
  const { concepts, texts } = JSON.parse(readFileSync(new URL('lexicon.json', folder), 'utf8'));
  const tables = texts.map(([name, text]: [string, string]) => [name, openTable(text)]);
  const codes = readFloats(new URL('codes.bin', folder));

  function readDirections(space: string): Float32Array[] | undefined {
    const file = new URL(`./${space}.bin`, folder);
    if (!existsSync(file)) return undefined;
    const all = readFloats(file);
    const dimensions = all.length / concepts.length;
    return Array.from(concepts, (_, at) => all.subarray(at * dimensions, (at + 1) * dimensions));
  }

  return { concepts, codes, tables: Object.fromEntries(tables) as Tables, readDirections };
}

const readFloats = (file: URL) => new Float32Array(new Uint8Array(readFileSync(file)).buffer);

/** One line for each entry: the key, a tab, and the value as JSON. Maps of the same entries take several times the memory. */
function packTable(table: Table<unknown>): string {
  return Array.from(table.keys(), (key) => `${key}\t${JSON.stringify(table.get(key))}\n`).join('');
}

/** Indexes the starts of the lines in an open-addressing hash table, which is at most half full. */
function openTable(text: string): Table<unknown> {
  const keyAt = (start: number) => text.slice(start, text.indexOf('\t', start));
  const starts = listLineStarts(text);
  const slots = new Int32Array(2 * starts.length + 1).fill(-1);

  /** The slot of the key, or the free one where it belongs. */
  function findSlot(key: string): number {
    let slot = hashText(key, 0) % slots.length;
    while (slots[slot] !== -1 && keyAt(slots[slot]!) !== key) slot = (slot + 1) % slots.length;
    return slot;
  }

  for (const start of starts) slots[findSlot(keyAt(start))] = start;
  return {
    keys: () => listLineStarts(text).map(keyAt),
    has: (key) => slots[findSlot(key)] !== -1,
    get(key) {
      const start = slots[findSlot(key)]!;
      if (start === -1) return undefined;
      return JSON.parse(text.slice(start + key.length + 1, text.indexOf('\n', start)));
    },
  };
}

function listLineStarts(text: string): number[] {
  const starts: number[] = [];
  for (let start = 0; start < text.length; start = text.indexOf('\n', start) + 1) starts.push(start);
  return starts;
}
