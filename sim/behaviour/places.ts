/** Maps locations in a behaviour's bundle to locations in its source files. */
import { SourceMap } from 'node:module';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import type { BehaviourProgram } from './program.ts';

/** The bundle's file name in stack traces. */
export const textName = 'ampmesh-behaviour.js';

interface Place {
  /** The absolute path. */
  readonly file: string;
  /** The line number, starting at 1. */
  readonly line: number;
  readonly column: number;
}

/** Returns whether a file belongs to the client library, which in a clone is outside `node_modules`. */
function isOfClient(file: string): boolean {
  const root = fileURLToPath(new URL('../..', import.meta.url));
  return /^(dist|apps|client|protocol|crdt|sim[\\/]teams)[\\/]/.test(relative(root, file));
}

export class PlaceFinder {
  readonly #program: BehaviourProgram;
  #map: SourceMap | undefined;

  constructor(program: BehaviourProgram) {
    this.#program = program;
  }

  /**
   * Returns the innermost location in user code, such as `agents/rumour.ts:12:5`; `undefined` if the stack has no frame
   * of user code.
   */
  find(stack: string | undefined): string | undefined {
    const place = this.#list(stack).find(({ file }) => !file.includes('node_modules') && !isOfClient(file));
    return place && `${relative('', place.file)}:${place.line}:${place.column}`;
  }

  /** Stands in for `import.meta` in {@link BehaviourProgram.code}. It finds the calling module from the stack. */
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
