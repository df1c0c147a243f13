/** The integration branch in the repository where the merge queue runs. It follows the board and never loses a commit. */
import { AmpError } from '../../../protocol/errors.ts';
import { git, isAncestor, tryGit } from '../git/index.ts';

export type LocalBranch = Awaited<ReturnType<typeof openLocalBranch>>;

/** @throws AmpError AMP-1502 for a name that git does not accept */
export async function openLocalBranch(repository: string, name: string, boardRef = 'ampmesh/board') {
  const ref = `refs/heads/${name}`;
  if ((await tryGit(repository, ['check-ref-format', '--branch', name])) !== name) {
    throw new AmpError('AMP-1502', `"${name}" is not a valid branch name.`);
  }
  const read = () => tryGit(repository, ['rev-parse', '--verify', '--quiet', ref]);

  return {
    name,
    /** The branch's commit, if the user has put commits on top of the board's `commit`. */
    async findAhead(commit: string): Promise<string | undefined> {
      const local = await read();
      if (local === undefined || local === commit) return undefined;
      const isAhead = await isAncestor(repository, commit, local);
      return isAhead ? local : undefined;
    },
    /** Fast-forwards the branch to `commit`. Returns advice for the user if it has to stay where it is. */
    async follow(commit: string): Promise<string | undefined> {
      const local = await read();
      if (local !== undefined && (await isAncestor(repository, commit, local))) return undefined;
      if (local !== undefined && !(await isAncestor(repository, local, commit))) {
        return `The branch ${name} has commits that the board lacks, so it stays where it is. Run "git merge ${boardRef}" on it.`;
      }
      // `git branch` refuses to move a branch that any working tree has checked out, or is rebasing or bisecting.
      return git(repository, ['branch', '--force', '--no-track', name, commit]).then(
        () => undefined,
        (error: AmpError) =>
          `The branch ${name} stays where it is (${error.what}). Where it is checked out, run "git merge --ff-only ${boardRef}".`,
      );
    },
  };
}
