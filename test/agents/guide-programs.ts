/** The whole programs of the guides. Each is a file in `examples/`, and the next text block of its guide is its output. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

export interface GuideProgram {
  /** The path from the project's root. */
  readonly file: string;
  readonly path: string;
  /** The lines that the guide shows. A first line `…` stands for any lines. */
  readonly shown: readonly string[];
}

const root = join(import.meta.dirname, '../..');
const read = (file: string) => readFileSync(join(root, file), 'utf8');

/** TypeScript's `self.log` puts the agent's name before each line, and Python's `print` does not. */
export const withoutName = (line: string): string => line.replace(/^[\w-]+: /, '');

/** Throws if no guide shows a program exactly as its file has it. */
export function listGuidePrograms(extension: 'ts' | 'py'): readonly GuideProgram[] {
  const pages = globSync('docs/*.md', { cwd: root }).map(read);

  return globSync(`examples/{guides,teams}/*.${extension}`, { cwd: root }).map((file) => {
    const text = read(file);
    const rest = pages.find((page) => page.includes(text))?.split(text)[1] ?? '';
    const output = /^```text\n(.*?)\n```$/ms.exec(rest)?.[1];
    if (output === undefined) throw new Error(`No guide shows ${file} with its output.`);
    return { file, path: join(root, file), shown: output.split('\n').map(withoutName) };
  });
}

/** The printed lines, shortened as the guide has shortened them. */
export function shortenLike(shown: readonly string[], printed: readonly string[]): readonly string[] {
  return shown[0] === '…' ? ['…', ...printed.slice(1 - shown.length)] : printed;
}
