/** Keeps workers from changing the user's checks, and finds the changes that may weaken other tests. */
import { posix } from 'node:path';
import * as z from 'zod';
import { oneLine } from '../../../protocol/models/fence.ts';
import { git, listChangedPaths, listCommits, tryGit, type WorkingCopy } from '../git/index.ts';

/** The file names and folders that the common test runners use. */
const testPath =
  /(^|\/)(tests?|specs?|__tests__|testdata)\/|(^|[/._-])(test|spec)s?([._-][^/]*)?\.\w+$|Tests?\.\w+$/;
/** Files that configure a test runner, such as `conftest.py`, `.npmrc` and `vitest.config.ts`. */
const testSettingsPath =
  /(^|\/)((conftest|sitecustomize)\.py|\.?(pytest|tox)\.(ini|toml)|\.(npm|yarn)rc(\.yml)?|\.mocharc[^/]*|(jest|vitest|ava)\.config\.\w+)$/;
/** Matches an added line that skips a test, in the notations of common test runners. */
const skipMark =
  /^\+.*(\.(skip|only|todo|Skip)\w*\b|\b(xit|xdescribe|xfail)\b|\b(skip|todo): *[t'"]|@(Disabled|Ignore)|#\[ignore)/m;
/** In a list of protected paths, this stands for all files of `testSettingsPath`, including new ones. */
const allTestSettings = 'the settings of test runners';
/** Files with many settings, and the settings in them that select tests. */
const sharedSettingsPath = /(^|\/)(package\.json|pyproject\.toml|setup\.cfg)$/;
const selectingSetting =
  /^[+-].*(\b(addopts|testpaths|testPathIgnorePatterns|testMatch)\b|"(jest|mocha|ava)": *\{)/m;
/** `make` reads the first of these that exists. */
export const makefiles = ['GNUmakefile', 'makefile', 'Makefile'];
const packageScripts = z.object({ scripts: z.record(z.string(), z.string()) });

export function isProtected(path: string, protect: readonly string[]): boolean {
  if (protect.includes(allTestSettings) && testSettingsPath.test(path)) return true;
  return protect.some(
    (protectedPath) =>
      protectedPath === '.' || path === protectedPath || path.startsWith(`${protectedPath}/`),
  );
}

/** Names a folder instead of its many paths, so that the list fits on one line. */
export function describeProtected(protect: readonly string[]): string {
  const byFolder = Map.groupBy(protect, (path) => path.split('/')[0]);
  const names = [...byFolder].flatMap(([folder, paths]) =>
    paths.length > 8 ? `${paths.length} files in ${folder}/` : paths,
  );
  return oneLine(names.join(', '), 600);
}

/**
 * The test files among `files`, the files that the commands name, the makefile that the commands run, and the test
 * runners' settings.
 */
export function listProtectedPaths(files: readonly string[], commands: readonly string[]): string[] {
  if (commands.length === 0) return [];
  const named = new Set(commands.flatMap(listNamedPaths));
  const checks = files.filter((path) => named.has(path) || testPath.test(path));
  // A new makefile with an earlier name would replace the existing one.
  const made = commands.some((command) => /\bmake\b/.test(command))
    ? makefiles.slice(0, makefiles.findLastIndex((name) => files.includes(name)) + 1)
    : [];
  return [...new Set([...checks, ...made]), allTestSettings];
}

/** Each word as a path from the top folder, and from each folder that the command enters with `cd`. */
function listNamedPaths(command: string): readonly string[] {
  const words = command.split(/[\s"';&|<>=()]+/);
  const entered = words.filter((_, at) => words[at - 1] === 'cd');
  const folders = ['.', ...entered, ...entered.map((_, at) => posix.join(...entered.slice(0, at + 1)))];
  return folders.flatMap((folder) => words.map((word) => posix.join(folder, word)));
}

/** Says how `commit` changes the user's checks, if it does. */
export async function findChangedCheck(
  repository: string,
  { base, commit }: { readonly base: string; readonly commit: string },
  {
    protect,
    tests,
  }: { readonly protect: readonly string[]; readonly tests: readonly { readonly command: string }[] },
): Promise<string | undefined> {
  const paths = await listChangedPaths(repository, base, commit);
  const changed = paths.filter((path) => isProtected(path, protect));
  if (changed.length > 0) return `it changes the user's checks (${changed.join(', ')})`;
  for (const path of protect.includes(allTestSettings) ? paths : []) {
    if (await selectsTests(repository, [base, commit], path)) {
      return `it changes which tests run (${path}), on which the user's checks depend`;
    }
  }
  if (
    !paths.includes('package.json') ||
    !tests.some(({ command }) => /\b(npm|pnpm|yarn|bun)\b/.test(command))
  ) {
    return undefined;
  }
  const script = await findChangedScript(repository, base, commit);
  return script && `it changes the script "${script}" of package.json, on which the user's checks depend`;
}

/** The files of `commit` that differ in the copy now. */
export async function listEditedFiles(copy: WorkingCopy, commit: string): Promise<string[]> {
  await copy.read(['read-tree', commit]);
  return (await copy.read(['diff', '--name-only', '-z', '--no-ext-diff', commit, '--']))
    .split('\0')
    .filter(Boolean);
}

/** The scripts of package.json at `revision`. */
export async function readScripts(repository: string, revision: string): Promise<Record<string, string>> {
  const text = await tryGit(repository, ['cat-file', 'blob', `${revision}:package.json`]);
  try {
    return packageScripts.parse(JSON.parse(text ?? '')).scripts;
  } catch {
    // A missing or invalid file has no scripts.
    return {};
  }
}

/** A script of package.json that was changed or removed, or that is new and runs with an old one. */
async function findChangedScript(repository: string, base: string, commit: string) {
  const before = await readScripts(repository, base);
  const after = await readScripts(repository, commit);
  return Object.keys(before)
    .flatMap((name) => [name, `pre${name}`, `post${name}`])
    .find((name) => before[name] !== after[name]);
}

/** One line for each change from `base` to `tip` that deletes, rewrites or skips tests, or changes how they run. */
export async function listWeakenedTests(repository: string, base: string, tip: string): Promise<string[]> {
  const violations: string[] = [];
  for (const { commit, isMerge } of await listCommits(repository, base, tip)) {
    if (isMerge) continue;
    const add = (what: string) => violations.push(`${commit.slice(0, 12)} ${what}`);
    const changes = await git(repository, [
      'diff-tree',
      '-r',
      '-z',
      '--no-commit-id',
      '--name-status',
      commit,
    ]);
    for (const [, status, path = ''] of changes.matchAll(/(\w)\0([^\0]+)\0/g)) {
      if (testSettingsPath.test(path) || (await selectsTests(repository, [commit], path))) {
        add(`changes the test settings ${path}`);
      } else if (path === 'package.json') {
        const script = await findChangedScript(repository, `${commit}^`, commit);
        if (script !== undefined) add(`changes the script "${script}" of package.json`);
      } else if (testPath.test(path) && status === 'D') {
        add(`deletes ${path}`);
      } else if (testPath.test(path)) {
        const lines = await readChangedLines(repository, [commit], path);
        const removedCount = lines.match(/^-.*\S/gm)?.length ?? 0;
        if (removedCount > 0) add(`removes or rewrites ${removedCount} of the lines of ${path}`);
        if (skipMark.test(lines)) add(`skips tests in ${path}`);
      }
    }
  }
  return violations;
}

async function selectsTests(repository: string, commits: readonly string[], path: string): Promise<boolean> {
  return (
    sharedSettingsPath.test(path) && selectingSetting.test(await readChangedLines(repository, commits, path))
  );
}

/** The hunks of one commit, or between two. */
async function readChangedLines(
  repository: string,
  commits: readonly string[],
  path: string,
): Promise<string> {
  const patch = await git(repository, [
    '--literal-pathspecs',
    'diff-tree',
    '--patch',
    '--text',
    '--unified=0',
    ...commits,
    '--',
    path,
  ]);
  return patch.slice(patch.indexOf('\n@@'));
}
