/** Reads a manual: its pages, their code blocks, and the names that it shows. */
import { globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';

export interface Page {
  /** The path from the manual's folder. */
  readonly file: string;
  readonly text: string;
}

export function readPages(folder: string): readonly Page[] {
  const files = globSync(['README.md', 'docs/**/*.md'], { cwd: folder });
  return files.map((file) => ({ file, text: readFileSync(join(folder, file), 'utf8') }));
}

export interface Block {
  /** The number of its first line in the page. */
  readonly line: number;
  readonly code: string;
}

/** Returns the code blocks in one of these languages, also those with the title of a tab. */
export function findBlocks({ text }: Page, ...languages: readonly string[]): readonly Block[] {
  return [...text.matchAll(/^ *```(\w*)(?: \[.+?\])?\n(.*?)^ *```$/gms)]
    .filter(([, language]) => languages.includes(language!))
    .map((match) => ({ line: text.slice(0, match.index).split('\n').length + 1, code: match[2]! }));
}

export function listBlocks(page: Page, ...languages: readonly string[]): readonly string[] {
  return findBlocks(page, ...languages).map(({ code }) => code);
}

/** Saves each block whose first line names its file, in a folder for each page, and returns the paths. */
export function writeNamedFiles(pages: readonly Page[], folder: string): readonly string[] {
  return pages.flatMap((page) =>
    listBlocks(page, 'ts', 'python').flatMap((block) => {
      const name = /^(?:\/\/|#) (\S+\.(?:ts|py))\n/.exec(block)?.[1];
      if (name === undefined) return [];

      const own = join(folder, basename(page.file, '.md'));
      mkdirSync(own, { recursive: true });
      writeFileSync(join(own, name), block);
      return join(own, name);
    }),
  );
}

/** Returns each word that the pages set as code, and each word of the examples. */
export function listCodeWords(pages: readonly Page[], folder: string): ReadonlySet<string> {
  const code = pages.flatMap(({ text }) => text.match(/```.*?```|`[^`\n]+`/gs) ?? []);
  const examples = globSync('examples/**/*.{ts,py}', { cwd: folder }).map((file) =>
    readFileSync(join(folder, file), 'utf8'),
  );
  return new Set([...code, ...examples].flatMap((text) => text.match(/\w+/g) ?? []));
}

/** Returns the values and types that an entry point exports. It must list them by name, or in `__all__`. */
export function listExports(source: string): readonly string[] {
  const lists = [...source.matchAll(/^export (?:type )?\{(.*?)\}|^__all__ = \[(.*?)\]/gms)];
  return lists.flatMap(
    ([, typeScript, python]) => (typeScript ?? python!).match(/\w+(?=["\s]*(?:,|$))/g) ?? [],
  );
}
