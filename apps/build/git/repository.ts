/** Read-only questions about a git repository. */
import { GitError, git, tryGit } from './run-git.ts';

/** A full SHA-1 or SHA-256 id. Ids from other agents must match it before they reach a command line. */
export const commitPattern = /^[0-9a-f]{40}([0-9a-f]{24})?$/;

/**
 * The top folder of the working tree that contains `folder`, or `undefined` if there is none with a commit.
 * @throws GitError for a repository that git does not trust
 */
export async function findRepository(folder: string): Promise<string | undefined> {
  try {
    const lines = await git(folder, ['rev-parse', '--show-toplevel', '--verify', 'HEAD']);
    return lines.slice(0, lines.lastIndexOf('\n'));
  } catch (error) {
    if (!(error instanceof GitError) || typeof error.facts.status !== 'number') throw error;
    // Git's advice contains this command in every language.
    const [command] = /git config --global --add safe\.directory .*/.exec(error.what) ?? [];
    if (command === undefined) return undefined;
    throw new GitError(`The git repository belongs to another user. If you trust it, run: ${command}`);
  }
}

/** The `.git` folder that all working trees of a repository share. */
export function findGitFolder(repository: string): Promise<string> {
  return git(repository, ['rev-parse', '--path-format=absolute', '--git-common-dir']);
}

export async function isPartialClone(repository: string): Promise<boolean> {
  const keys = '^(remote\\..*\\.promisor|extensions\\.partialclone)$';
  return (await tryGit(repository, ['config', '--get-regexp', keys])) !== undefined;
}

/** @throws GitError if `repository` is a partial clone that lacks objects of `revisions`, which are arguments of `git rev-list` */
export async function checkObjects(repository: string, revisions: readonly string[]): Promise<void> {
  if (!(await isPartialClone(repository))) return;
  if ((await git(repository, ['rev-list', '--objects', '--quiet', '--missing=print', ...revisions])) === '') {
    return;
  }
  throw new GitError(
    `${repository} is a partial clone, and lacks files of its history. Run "git fetch --refetch --no-filter" there, or clone it without --filter.`,
  );
}

/** The commit that `folder` has checked out. Requests carry it. Returns `undefined` without a repository, or without git. */
export function findBaseCommit(folder: string): Promise<string | undefined> {
  return git(folder, ['rev-parse', '--verify', '--quiet', 'HEAD']).catch(() => undefined);
}

/**
 * The commit that identifies a repository: the end of the first-parent chain, which merging another history leaves unchanged.
 * @throws GitError for a shallow clone
 */
export async function findRootCommit(repository: string, commit = 'HEAD'): Promise<string> {
  const root = await git(repository, ['rev-list', '--first-parent', '--max-parents=0', commit, '--']);
  if (!/^tree \w+\nparent /.test(await git(repository, ['cat-file', 'commit', root]))) return root;
  throw new GitError(
    `${repository} is a shallow clone, so its root commit is unknown. Run "git fetch --unshallow" there.`,
  );
}

export async function hasCommit(repository: string, commit: string): Promise<boolean> {
  return (await tryGit(repository, ['cat-file', '-t', commit])) === 'commit';
}

/** Also true when both are the same commit. */
export async function isAncestor(repository: string, earlier: string, later: string): Promise<boolean> {
  return (await tryGit(repository, ['merge-base', '--is-ancestor', earlier, later])) !== undefined;
}

/** The commits that `tip` has and `base` lacks, parents first. */
export async function listCommits(repository: string, base: string, tip: string) {
  const format = ['--reverse', '--topo-order', '--format=%H%x00%P%x00%s'];
  const lines = await git(repository, ['log', ...format, `${base}..${tip}`, '--']);
  return lines
    .split('\n')
    .filter(Boolean)
    .map((line) => {
      const [commit = '', parents = '', subject = ''] = line.split('\0');
      return { commit, subject, isMerge: parents.includes(' ') };
    });
}

/** The files that changed since `tip` left the history of `base`. Without a tip, those of the working tree. */
export async function listChangedPaths(repository: string, base: string, tip?: string): Promise<string[]> {
  const fork = await git(repository, ['merge-base', base, tip ?? 'HEAD']);
  // Unlike `git diff`, these two never refresh the index.
  const compare =
    tip === undefined
      ? ['diff-index', '--name-only', '-z', fork]
      : ['diff-tree', '-r', '--name-only', '-z', fork, tip];
  return (await git(repository, [...compare, '--'])).split('\0').filter(Boolean);
}

/** Environment variables for new commits: the identity configured in `folder`, or else `fallbackName`. */
export async function readIdentity(folder: string, fallbackName: string): Promise<Record<string, string>> {
  const read = (key: string) => tryGit(folder, ['config', '--get', key]);
  const name = (await read('user.name')) || fallbackName;
  const email = (await read('user.email')) || 'ampmesh@localhost';
  return {
    GIT_AUTHOR_NAME: process.env.GIT_AUTHOR_NAME || name,
    GIT_AUTHOR_EMAIL: process.env.GIT_AUTHOR_EMAIL || email,
    GIT_COMMITTER_NAME: process.env.GIT_COMMITTER_NAME || name,
    GIT_COMMITTER_EMAIL: process.env.GIT_COMMITTER_EMAIL || email,
  };
}
