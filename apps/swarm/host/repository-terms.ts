/** What a search over commits shares: its commands, and the form of its candidates. */
import { posix } from 'node:path';
import * as z from 'zod';
import { commitSchema } from '../../build/board/branch.ts';
import { git, tryGit } from '../../build/git/index.ts';
import { networkChoices } from '../../build/sandbox/index.ts';
import { isProtected, listProtectedPaths, readScripts } from '../../build/team/guard-tests.ts';
import { testCountsSchema } from '../../build/team/test-counts.ts';

/** Stored searches name either of these. */
export const repositoryProblems = ['amp:git/1', 'amp:git/2'] as const;

/** `bundle` names the file with the commit's history since the start. The start's file has all of its history. */
export const revisionSchema = z.object({ commit: commitSchema, bundle: z.string().regex(/^[0-9a-f]{64}$/) });
export type Revision = z.infer<typeof revisionSchema>;

export const repositoryTermsSchema = z.object({
  base: commitSchema,
  scorer: z.string(),
  tests: z.array(z.object({ command: z.string(), counts: testCountsSchema })),
  metric: z.string().optional(),
  /** For one run of the scorer, in ms. `auto` is a multiple of the start's time on each machine. */
  timeout: z.union([z.number().positive(), z.literal('auto')]).optional(),
  setup: z.string().optional(),
  /** If present, only these files and folders may change. */
  edit: z.array(z.string()).optional(),
  /** The data folders that each machine must mount. */
  mounts: z.array(z.string()).optional(),
  /** Replaces the list of {@link listScorerFiles}, which each member derives itself because it can be long. */
  protect: z.array(z.string()).optional(),
  network: z.enum(networkChoices),
});
export type RepositoryTerms = z.infer<typeof repositoryTermsSchema>;

export const problemOf = ({ metric, edit, mounts }: RepositoryTerms) => {
  const hasUsualTerms = (metric ?? edit ?? mounts) === undefined;
  return repositoryProblems[hasUsualTerms ? 0 : 1];
};

export function mayChange(
  path: string,
  protect: readonly string[],
  edit: readonly string[] = ['.'],
): boolean {
  return isProtected(path, edit) && !isProtected(path, protect);
}

const benchPath = /(^|[/._-])bench(es|marks?)?([/._-]|$)/i;

/** The tests and benchmarks among `files`, and those that the commands name, also through the scripts of package.json. */
export async function listScorerFiles(
  repository: string,
  base: string,
  commands: readonly string[],
  more: readonly string[] = [],
): Promise<string[]> {
  const files = [
    ...(await git(repository, ['ls-tree', '-r', '-z', '--name-only', base])).split('\0'),
    ...more,
  ];
  const scripts = await readScripts(repository, base);
  const all = new Set(commands);
  for (const command of all) {
    for (const word of /\b(npm|pnpm|yarn|bun)\b/.test(command) ? command.split(/[\s;&|"']+/) : []) {
      if (Object.hasOwn(scripts, word)) all.add(scripts[word]!);
    }
    for (const [, name] of command.matchAll(/ -m ([\w.]+)/g)) all.add(`${name!.replaceAll('.', '/')}.py`);
  }
  const named = [
    ...new Set([...files.filter((path) => benchPath.test(path)), ...listProtectedPaths(files, [...all])]),
  ];
  const words = new Set([...all].flatMap((command) => command.split(/[\s"';&|<>=()]+/).map(posix.normalize)));
  const sources = [...all].map((text) => ({ folder: '.', text }));
  for (const path of named.filter((file) => file.endsWith('.py') && words.has(file))) {
    sources.push({
      folder: posix.dirname(path),
      text: (await tryGit(repository, ['cat-file', 'blob', `${base}:${path}`])) ?? '',
    });
  }
  const found = sources.flatMap(({ folder, text }) => findEvaluator(text, folder, files) ?? []);
  return [...new Set([...named, ...found.map(({ evaluator }) => evaluator)])].filter(
    (path) => !found.some(({ program }) => program === path),
  );
}

/**
 * Recognizes OpenEvolve's convention, `evaluator.evaluate("program.py")`. No other import shows which side is the judge:
 * a benchmark also imports the code that it measures.
 */
function findEvaluator(code: string, folder: string, files: readonly string[]) {
  // Captures `owner` and `program.py` in `owner.evaluate("program.py`. The owner is optional.
  const [, owner, program] = /(?:([\w.]{1,100})\.)?\bevaluate\(\\?["']([^"'\\]+\.py)/.exec(code) ?? [];
  const module = owner ?? /\bfrom ([\w.]+) import [\w, ]*\bevaluate\b/.exec(code)?.[1];
  if (program === undefined || module === undefined) return undefined;
  const evaluator = posix.join(folder, `${module.replaceAll('.', '/')}.py`);
  return files.includes(evaluator) ? { evaluator, program: posix.normalize(program) } : undefined;
}
