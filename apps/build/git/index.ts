/**
 * Git for coding agents: repositories, bundles and disposable working copies. No function here runs a hook, or changes a
 * user's index or working tree.
 */
export { appendLfsContent, createBundle, readBundle } from './bundle.ts';
export { findLfsStore, listLfsObjects } from './lfs.ts';
export { type CommitRange, findMissingContent } from './missing-content.ts';
export {
  checkObjects,
  commitPattern,
  findBaseCommit,
  findGitFolder,
  findRepository,
  findRootCommit,
  hasCommit,
  isAncestor,
  isPartialClone,
  listChangedPaths,
  listCommits,
  readIdentity,
} from './repository.ts';
export { GitError, git, tryGit } from './run-git.ts';
export { findEditedSubmodule, type Snapshot } from './snapshot.ts';
export { listNewGitlinks } from './submodules.ts';
export {
  createMirror,
  createWorkingCopy,
  markWorkerFolder,
  readWorkerName,
  type WorkingCopy,
} from './working-copy.ts';
