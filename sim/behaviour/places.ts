/** Places of a behaviour's one text, as places of the files that it was made from. */
import { SourceMap } from 'node:module';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import type { BehaviourProgram } from './program.ts';

/** How the text is called in stacks. */
export const textName = 'ampmesh-behaviour.js';

interface Place {
  /** Whole path. */
  readonly file: string;
  /** From 1. */
  readonly line: number;
  readonly column: number;
}

/** In a clone the client lies outside of `node_modules`. */
function isOfClient(file: string): boolean {
  const root = fileURLToPath(new URL('../..', import.meta.url));
  return /^(client|protocol|crdt)[\\/]/.test(relative(root, file));
}

export class PlaceFinder {
  readonly #program: BehaviourProgram;
  #map: SourceMap | undefined;

  constructor(program: BehaviourProgram) {
    this.#program = program;
  }

  /** `agents/rumour.ts:12:5`: the innermost of one's own, if any; `undefined` when the text is not in the stack. */
  find(stack: string | undefined): string | undefined {
    const places = this.#list(stack);
    const own = places.filter(({ file }) => !file.includes('node_modules'));
    const place = own.find(({ file }) => !isOfClient(file)) ?? own[0] ?? places[0];
    return place && `${relative('', place.file)}:${place.line}:${place.column}`;
  }

  /** What `import.meta` says in whichever module asks: {@link BehaviourProgram.code} asks here. */
  readonly ownAddress = Object.defineProperties(
    {},
    {
      filename: { get: () => this.#asker() },
      dirname: { get: () => dirname(this.#asker()) },
      url: { get: () => pathToFileURL(this.#asker()).href },
    },
  );

  #asker(): string {
    return this.#list(new Error('who asks').stack)[0]!.file;
  }

  #list(stack = ''): readonly Place[] {
    const found = stack.matchAll(new RegExp(`${textName}:(\\d+):(\\d+)`, 'g'));
    return [...found].flatMap(([, line, column]) => {
      this.#map ??= new SourceMap(JSON.parse(this.#program.map));
      const entry = this.#map.findEntry(Number(line) - 1, Number(column) - 1);
      if (!('originalSource' in entry)) return [];
      const file = join(this.#program.folder, entry.originalSource);
      return [{ file, line: entry.originalLine + 1, column: entry.originalColumn + 1 }];
    });
  }
}
