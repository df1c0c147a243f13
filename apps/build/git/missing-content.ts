/** Finds work that commits refer to but do not contain, so that it would be lost if only the commits were passed on. */
import { join } from 'node:path';
import { findLfsObject, listLfsObjects } from './lfs.ts';
import { isUnpushed, listNewGitlinks } from './submodules.ts';

export interface CommitRange {
  readonly repository: string;
  readonly base: string;
  readonly commit: string;
  /** The folders that may hold Git LFS content. */
  readonly lfsStores: readonly string[];
  /** The folder in which the commits were made. Its submodules are checked for commits that were not pushed. */
  readonly workTree?: string;
}

/** Returns what is missing and how to supply it, or `undefined` if the commits are complete. */
export async function findMissingContent(range: CommitRange): Promise<string | undefined> {
  const { repository, base, commit, lfsStores, workTree } = range;
  for (const link of await listNewGitlinks(repository, base, commit)) {
    if (!link.isSubmodule) {
      return `${link.path} is a git repository of its own, so the commits lack its files. Move its .git folder away, and commit the files in place of the link ("git rm --cached", "git add", "git commit --amend")`;
    }
    if (workTree !== undefined && (await isUnpushed(join(workTree, link.path), link.commit))) {
      return `the commit ${link.commit.slice(0, 12)} of the submodule ${link.path} is on no branch of its remote. Push it first`;
    }
  }
  for (const { oid, path } of await listLfsObjects(repository, base, commit)) {
    if (findLfsObject(lfsStores, oid) === undefined) {
      return `the Git LFS content of ${path} is missing. Run "ampmesh task hand-in" in a clone that has it ("git lfs fetch")`;
    }
  }
  return undefined;
}
