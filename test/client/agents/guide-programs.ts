/**
 * The whole programs of the guides. Each is a file in `examples/`, and the next `text` block of its guide is its output.
 * A program that only serves commands is followed by `console` blocks instead, which show them with their stdout.
 */
import { globSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';

export interface GuideProgram {
  /** The path from the project's root. */
  readonly file: string;
  readonly path: string;
  /** The lines that the guide shows. A first line `…` stands for any lines. */
  readonly shown: readonly string[];
}

export interface GuideExample {
  /** By name: the program, and the YAML blocks that begin with `# name.yaml`. */
  readonly files: Readonly<Record<string, string>>;
  /** The arguments of the command that the prose tells the reader to start first. */
  readonly start: readonly string[];
  readonly commands: readonly { readonly words: readonly string[]; readonly shown: string }[];
}

const root = join(import.meta.dirname, '../../..');
const read = (file: string, folder = root) => readFileSync(join(folder, file), 'utf8');

/** TypeScript's `self.log` puts the agent's name before each line, and Python's `print` does not. */
export const withoutName = (line: string): string => line.replace(/^[\w-]+: /, '');

/** Throws if no guide shows a program exactly as its file has it. `folder` holds `docs/` and `examples/`. */
export function listGuidePrograms(extension: 'ts' | 'py', folder = root): readonly GuideProgram[] {
  const pages = globSync('docs/*.md', { cwd: folder }).map((page) => read(page, folder));

  return globSync(`examples/{guides,teams}/*.${extension}`, { cwd: folder }).flatMap((file) => {
    const text = read(file, folder);
    const rest = pages.find((page) => page.includes(text))?.split(text)[1] ?? '';
    const [, language, output] = /^```(text|console)\n(.*?)\n```$/ms.exec(rest) ?? [];
    if (output === undefined) throw new Error(`No guide shows ${file} with its output.`);
    if (language === 'console') return [];
    return { file, path: join(folder, file), shown: output.split('\n').map(withoutName) };
  });
}

/** The example that a page's `console` blocks show. `program` is a file that the page must show exactly. */
export function readGuideExample(page: string, program?: string): GuideExample {
  const text = read(page);
  const files: Record<string, string> = {};
  for (const [, content, name] of text.matchAll(/^```yaml\n(# (\S+\.yaml)\n.*?)^```$/gms)) {
    files[name!] = content!;
  }

  if (program !== undefined) {
    if (!text.includes(read(program))) throw new Error(`${page} does not show ${program}.`);
    files[basename(program)] = read(program);
  }

  const commands = [...text.matchAll(/^```console\n(.*?)^```$/gms)]
    .flatMap(([, block]) => block!.split(/^\$ ampmesh /m).slice(1))
    .map((step) => {
      const [command, ...output] = step.split('\n');
      return { words: splitWords(command!), shown: output.join('\n') };
    });
  const start = / with `ampmesh (.*?)`/.exec(text)?.[1];
  if (start === undefined || commands.length === 0) {
    throw new Error(`${page} shows no example with commands.`);
  }

  return { files, start: splitWords(start.replace('FILE', basename(program ?? ''))), commands };
}

function splitWords(command: string): readonly string[] {
  return [...command.matchAll(/(["'])(.*?)\1|\S+/g)].map(([word, , quoted]) => quoted ?? word);
}

/** Masks the ids, times and host names, which differ from run to run. */
export function maskVarying(output: string): string {
  return output
    .replaceAll(/did:key:\w+|\b[\da-f-]{36}\b|\b[\da-f]{16}\b/g, 'ID')
    .replaceAll(/\d{4}-\d\d-\d\d \d\d:\d\d:\d\d/g, 'TIME')
    .replaceAll(/(?<=^carried by | revoke deploy-).+|^\S+(?= \(ID\) may now run)/gm, 'HOST');
}

/** The printed lines, shortened as the guide has shortened them. */
export function shortenLike(shown: readonly string[], printed: readonly string[]): readonly string[] {
  return shown[0] === '…' ? ['…', ...printed.slice(1 - shown.length)] : printed;
}
