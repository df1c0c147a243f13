/**
 * esbuild makes an entry point import every chunk that its `index.ts` files lead to, in case one has side effects. Our
 * modules have none, so this removes the imports of chunks that a program does not use.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { Metafile } from 'esbuild';

/** An import without names. The build's line limit may put a break before the path. */
const bareImport = /\bimport\s*"\.[\w./]*\/(\w{8}\.js)";/g;

/** Rewrites the build's files. The paths in `metafile` are relative to `root`. */
export function dropUnusedChunks(root: string, { inputs, outputs }: Metafile): void {
  const chunkOf = new Map<string, string>();
  for (const [chunk, output] of Object.entries(outputs)) {
    for (const [input, { bytesInOutput }] of Object.entries(output.inputs)) {
      if (bytesInOutput > 0) chunkOf.set(input, chunk);
    }
  }

  const texts = new Map(Object.keys(outputs).map((path) => [path, readFileSync(join(root, path), 'utf8')]));
  const needs = new Map([...texts.keys()].map((chunk) => [chunk, listNeeded(chunk)]));

  /**
   * The chunks whose names a chunk uses, and the chunks of all libraries that it imports, which may have side
   * effects.
   */
  function listNeeded(chunk: string): string[] {
    const { entryPoint, imports, inputs: own } = outputs[chunk]!;
    const modules = new Set(Object.keys(own).filter((input) => chunkOf.has(input)));
    if (entryPoint !== undefined) modules.add(entryPoint);
    for (const module of modules) {
      for (const { path, kind } of inputs[module]?.imports ?? []) {
        if (kind !== 'dynamic-import' && path.includes('node_modules/')) modules.add(path);
      }
    }

    const bare = new Set([...texts.get(chunk)!.matchAll(bareImport)].map(([, name]) => name));
    const used = imports.filter(({ path, kind }) => kind === 'import-statement' && !bare.has(basename(path)));
    return [...used.map(({ path }) => path), ...[...modules].flatMap((module) => chunkOf.get(module) ?? [])];
  }

  for (const [file, text] of texts) {
    if (outputs[file]!.entryPoint === undefined) continue;
    const reached = new Set([file]);
    for (const chunk of reached) for (const next of needs.get(chunk) ?? []) reached.add(next);

    const names = new Set([...reached].map((chunk) => basename(chunk)));
    const lean = text.replace(bareImport, (statement, name) => (names.has(name) ? statement : ''));
    writeFileSync(join(root, file), lean);
  }
}
