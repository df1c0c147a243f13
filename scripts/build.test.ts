import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { isDeepStrictEqual } from 'node:util';
import { build } from 'esbuild';
import { afterAll, expect, test } from 'vitest';
import { loadShippedLexicon } from '../discovery/embed/shipped-lexicon.ts';
import { dropUnusedChunks } from './drop-unused-chunks.ts';
import { readCompiledLexicon, writeCompiledLexicon, writeDirections } from './precompile-lexicon.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-build-'));
afterAll(() => rmSync(folder, { recursive: true }));

test('the precompiled lexicon equals the one that a clone computes', () => {
  const lexicon = loadShippedLexicon();
  writeCompiledLexicon(folder, lexicon);
  const read = readCompiledLexicon(pathToFileURL(`${folder}/`));
  const listEntries = ({ tables }: typeof lexicon) =>
    Object.entries(tables).map(([name, table]) => [
      name,
      [...table.keys()].map((key) => [
        key,
        table.get(key),
        table.has(key.slice(0, -1)),
        table.get(`${key}s`),
      ]),
    ]);

  expect(isDeepStrictEqual([read.concepts, read.codes], [lexicon.concepts, lexicon.codes])).toBe(true);
  expect(isDeepStrictEqual(listEntries(read), listEntries(lexicon))).toBe(true);

  const directions = lexicon.concepts.map((_, at) => Float32Array.of(at / 7, -0, 1));
  writeDirections(folder, 'words-2', directions);
  expect(read.readDirections!('words-2')).toEqual(directions);
  expect(read.readDirections!('words-3')).toBeUndefined();
});

test("a program loads no module that it does not use, but keeps a library's side effects", async () => {
  const files = {
    'package.json': '{ "type": "module", "sideEffects": false }',
    'node_modules/polyfill/package.json': '{ "type": "module" }',
    'node_modules/polyfill/index.js': 'console.log("polyfill"); export {};',
    'used.js': 'import "polyfill"; export const used = "used";',
    'unused.js': 'export const unused = console.log("unused");',
    'index.js': 'export { used } from "./used.js"; export { unused } from "./unused.js";',
    'main.js': 'import { used } from "./index.js"; console.log(used);',
    'second.js': 'export * from "./index.js";',
    'third.js': 'export * from "./unused.js";',
    'fourth.js': 'import "polyfill";',
  };
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text);
  }
  const { metafile } = await build({
    absWorkingDir: folder,
    entryPoints: ['main.js', 'second.js', 'third.js', 'fourth.js'],
    outdir: 'dist',
    chunkNames: 'chunks/[hash]',
    format: 'esm',
    bundle: true,
    splitting: true,
    metafile: true,
  });
  const run = () => execFileSync(process.execPath, [join(folder, 'dist/main.js')], { encoding: 'utf8' });

  expect(run()).toContain('unused');
  dropUnusedChunks(folder, metafile);
  expect(run()).toBe('polyfill\nused\n');
});
