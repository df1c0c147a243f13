/** What a search over commits shares: its commands, and the form of its candidates. */
import * as z from 'zod';
import { commitSchema } from '../../build/board/branch.ts';
import { git } from '../../build/git/index.ts';
import { networkChoices } from '../../build/sandbox/index.ts';
import { listProtectedPaths, readScripts } from '../../build/team/guard-tests.ts';
import { testCountsSchema } from '../../build/team/test-counts.ts';

export const repositoryProblem = 'amp:git/1';

/** `bundle` names the file with the commit's history since the start. The start's file has all of its history. */
export const revisionSchema = z.object({ commit: commitSchema, bundle: z.string().regex(/^[0-9a-f]{64}$/) });
export type Revision = z.infer<typeof revisionSchema>;

export const repositoryTermsSchema = z.object({
  base: commitSchema,
  scorer: z.string(),
  tests: z.array(z.object({ command: z.string(), counts: testCountsSchema })),
  setup: z.string().optional(),
  /** Replaces the list of {@link listScorerFiles}, which each member derives itself because it can be long. */
  protect: z.array(z.string()).optional(),
  network: z.enum(networkChoices),
});
export type RepositoryTerms = z.infer<typeof repositoryTermsSchema>;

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
    for (const word of /\b(npm|pnpm|yarn|bun)\b/.test(command) ? command.split(/[\s;&|"']+/) : [])
      if (Object.hasOwn(scripts, word)) all.add(scripts[word]!);
    if (/\bmake\b/.test(command)) all.add('Makefile makefile GNUmakefile');
    for (const [, name] of command.matchAll(/ -m ([\w.]+)/g)) all.add(`${name!.replaceAll('.', '/')}.py`);
  }
  return [
    ...new Set([...files.filter((path) => benchPath.test(path)), ...listProtectedPaths(files, [...all])]),
  ];
}
