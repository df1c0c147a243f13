/** A copy of a repository's last commit for one task, and what was changed in it. The repository is only read. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { AmpError } from '../../protocol/errors.ts';

async function git(...args: readonly string[]): Promise<string> {
  return (await promisify(execFile)('git', args)).stdout.trim();
}

/** The top of the repository that the folder lies in. @throws AmpError AMP-2205 */
export async function findRepository(folder: string): Promise<string> {
  try {
    await git('-C', folder, 'rev-parse', '--verify', 'HEAD');
    return await git('-C', folder, 'rev-parse', '--show-toplevel');
  } catch (cause) {
    throw new AmpError(
      'AMP-2205',
      `git finds no repository with a commit in "${folder}": name one with --repo.`,
      {},
      cause,
    );
  }
}

export async function makeWorkCopy(repository: string, folder: string) {
  const [path, reference] = [join(folder, 'work'), join(folder, 'reference.git')];
  // Clone through a bare copy, so that a push cannot reach the real repository and the patch need not trust the working
  // copy's `.git`.
  await git('clone', '--quiet', '--shared', '--bare', repository, reference);
  await git('clone', '--quiet', '--shared', reference, path);
  const compare = (...args: string[]) =>
    git('-C', path, '--git-dir', reference, '--work-tree', path, ...args);
  const base = await compare('rev-parse', 'HEAD');
  return {
    path,
    base,
    /** New, changed and deleted files, committed or not, as `git apply` takes them. */
    async writePatch(file: string): Promise<void> {
      await compare('read-tree', base);
      await compare('add', '--all');
      await compare('diff-index', '--cached', '--patch', '--binary', `--output=${file}`, base);
    },
  };
}
