/** Decides what is ignored in one folder. `.deployignore` comes first, then git, and without git the `.gitignore` files. */
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { decodeSavedText } from '../../../protocol/text/index.ts';
import { type IgnoreFile, isIgnored, readOuterIgnores } from '../../documents/host/list-folder.ts';
import { nameInside } from '../../masking/exclusions.ts';
import { listEnclosing } from '../../masking/exit.ts';
import { compilePatterns, readNamedPaths } from '../../masking/withheld.ts';

export interface IgnoreRules {
  readonly deployFiles: readonly (IgnoreFile & { isNamed(path: string): boolean })[];
  /** The patterns of both kinds of file. */
  readonly allFiles: readonly IgnoreFile[];
  /** The files that git tracks or would add, and the folders that contain them. */
  readonly keptByGit: ReadonlySet<string> | undefined;
  /** Whether a `!` pattern of `.deployignore` matches this folder or one around it. */
  readonly isReopened: boolean;
}

const gitLimits = { timeout: 60_000, maxBuffer: 256 * 2 ** 20 } as const;

/** @param outer the rules of the folder around it, except for the project's root */
export function readIgnoreRules(
  folder: string,
  outer: IgnoreRules | undefined,
  warn: (warning: string) => void,
): IgnoreRules {
  const patterns = readLines(folder, '.deployignore');
  const deployFile = { folder, rules: compilePatterns(patterns), isNamed: readNamedPaths(patterns) };
  const bothFiles = { folder, rules: compilePatterns([...readLines(folder, '.gitignore'), ...patterns]) };

  // A submodule or nested repository has its own index and patterns.
  const tops = outer === undefined ? listEnclosing(folder) : [folder];
  const entersRepository = tops.some((top) => existsSync(join(top, '.git')));

  return {
    deployFiles: [...(outer?.deployFiles ?? []), deployFile],
    allFiles: [...(outer?.allFiles ?? readOuterIgnores(folder)), bothFiles],
    keptByGit: entersRepository ? listKeptByGit(folder, warn) : outer?.keptByGit,
    isReopened: outer !== undefined && isReopened(outer, folder, true),
  };
}

/** Returns what ignores this path. */
export function findIgnorer(rules: IgnoreRules, path: string, isFolder: boolean): string | undefined {
  if (isIgnored(path, isFolder, rules.deployFiles)) return '.deployignore';
  if (isKeptByGit(rules, path)) return undefined;

  // git lists no folder that has only ignored files, but `.deployignore` may reopen one of them.
  const isListable = !isFolder || existsSync(join(path, '.git'));
  if (rules.keptByGit !== undefined && isListable && !isReopened(rules, path, isFolder)) return 'git';
  return isIgnored(path, isFolder, rules.allFiles) ? '.gitignore' : undefined;
}

export function isKeptByGit({ keptByGit }: IgnoreRules, path: string): boolean {
  return keptByGit?.has(path.normalize()) === true;
}

/** Whether a `.deployignore` has `!PATH` for this very path. A wildcard names nothing. */
export function isNamed({ deployFiles }: IgnoreRules, path: string): boolean {
  return deployFiles.some((file) => file.isNamed(nameInside(file.folder, path)!));
}

function isReopened(around: IgnoreRules, path: string, isFolder: boolean): boolean {
  const reopens = ({ folder, rules }: IgnoreFile) =>
    rules.test(`${nameInside(folder, path)}${isFolder ? '/' : ''}`).unignored;
  return around.isReopened || around.deployFiles.some(reopens);
}

/** Returns `undefined` if git fails, or ignores the whole folder. */
function listKeptByGit(folder: string, warn: (warning: string) => void): ReadonlySet<string> | undefined {
  // In a git hook, these would name the hook's repository.
  const env = { ...process.env, GIT_DIR: undefined, GIT_WORK_TREE: undefined, GIT_INDEX_FILE: undefined };
  const words = [
    '-c',
    'core.fsmonitor=false',
    'ls-files',
    '-z',
    '--cached',
    '--others',
    '--exclude-standard',
  ];
  const git = spawnSync('git', words, { cwd: folder, env, encoding: 'utf8', ...gitLimits });
  if (git.status !== 0) {
    const why = git.error?.message ?? git.stderr.split('\n')[0];
    warn(`git cannot list ${folder}, so .gitignore also applies to tracked files (${why}).`);
    return undefined;
  }

  const kept = new Set<string>();
  for (const name of git.stdout.split('\0').filter(Boolean)) {
    // On macOS, git and the disk may encode accents differently.
    const file = join(folder, name.replace(/\/$/, '')).normalize();
    for (let path = file; !kept.has(path); path = dirname(path)) kept.add(path);
  }
  return kept.size === 0 ? undefined : kept;
}

function readLines(folder: string, name: string): readonly string[] {
  const file = join(folder, name);
  return existsSync(file) ? decodeSavedText(readFileSync(file)).split(/\r?\n/) : [];
}
