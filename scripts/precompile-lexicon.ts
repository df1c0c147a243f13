/** Compiles the built-in embedder's lexicon during the build. At run time, that would be a quarter of a node's start. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { CompiledLexicon } from '../discovery/embed/compile-lexicon.ts';
import type { Tables } from '../discovery/embed/vocabulary.ts';

/** A map as its keys and its values, which parse faster than pairs. */
type Columns = [keys: unknown[], values: unknown[]];

export function writeCompiledLexicon(folder: string, { concepts, codes, tables }: CompiledLexicon): void {
  const columns = Object.entries(tables).map(([name, table]) => [
    name,
    [[...table.keys()], [...table.values()]],
  ]);
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, 'lexicon.json'), JSON.stringify({ concepts, columns }));
  writeFileSync(join(folder, 'codes.bin'), codes);
}

export function readCompiledLexicon(folder: URL): CompiledLexicon {
  const { concepts, columns } = JSON.parse(readFileSync(new URL('lexicon.json', folder), 'utf8'));
  const tables = columns.map(([name, table]: [string, Columns]) => [name, toMap(table)]);
  const codes = new Float32Array(new Uint8Array(readFileSync(new URL('codes.bin', folder))).buffer);
  return { concepts, codes, tables: Object.fromEntries(tables) as Tables };
}

function toMap([keys, values]: Columns): Map<unknown, unknown> {
  const map = new Map();
  for (let index = 0; index < keys.length; index++) map.set(keys[index], values[index]);
  return map;
}
