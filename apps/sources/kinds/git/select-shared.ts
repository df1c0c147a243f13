/** Applies a share's rules to commits, and says what they leave out. */
import { countOf } from '../../../../protocol/formatting/count-of.ts';
import type { Commit } from './read-history.ts';

/** A `hidden` or `deleted` file is left out. A `withheld` one also hides its commit's message, which may describe it. */
export type Verdict = 'shared' | 'hidden' | 'deleted' | 'withheld';

export const withheldMessage = '(the message is withheld)';

/** Every path of the history, with the name that it was last renamed to. */
export function listPaths(commits: readonly Commit[]): ReadonlyMap<string, string | undefined> {
  const paths = new Map<string, string | undefined>();
  // A merge repeats the changes of its branch, and may show a rename as a deletion.
  const { own = [], merges = [] } = Object.groupBy(commits, ({ parents }) =>
    parents.length > 1 ? 'merges' : 'own',
  );
  for (const { changes } of [...own, ...merges]) {
    for (const { file, oldFile } of changes) {
      if (!paths.has(file)) paths.set(file, undefined);
      if (oldFile !== undefined && !paths.has(oldFile)) paths.set(oldFile, file);
    }
  }
  return paths;
}

/** The paths that are not shared. An earlier name of a file needs to pass the rules under both names. */
export function judgePaths(
  paths: ReturnType<typeof listPaths>,
  judge: (file: string) => Verdict,
  wantsDeleted: boolean,
) {
  const leftOut = new Map<string, Verdict>();
  for (const [file, laterName] of paths) {
    let verdict = judge(file);
    if (verdict === 'deleted' && laterName !== undefined) verdict = leftOut.get(laterName) ?? 'shared';
    const isWantedDeletion = verdict === 'deleted' && wantsDeleted;
    if (verdict !== 'shared' && !isWantedDeletion) leftOut.set(file, verdict);
  }
  return leftOut;
}

export function selectShared(all: readonly Commit[], leftOut: ReadonlyMap<string, Verdict>) {
  const isWithheld = (file = '') => leftOut.get(file) === 'withheld';
  const commits = all.flatMap((commit): Commit[] => {
    if (commit.changes.length === 0) return [commit];
    const changes = commit.changes
      .filter(({ file }) => !leftOut.has(file))
      .map((change) => (leftOut.has(change.oldFile ?? '') ? { ...change, oldFile: undefined } : change));
    const hasWithheld = commit.changes.some(({ file, oldFile }) => isWithheld(file) || isWithheld(oldFile));
    if (hasWithheld && changes.length === 0) return [];

    const message = hasWithheld || changes.length === 0 ? withheldMessage : commit.message;
    return [{ ...commit, message, changes: commit.parents.length > 1 || commit.isBoundary ? [] : changes }];
  });

  const { hidden = [], deleted = [], withheld = [] } = Object.groupBy(leftOut.values(), (verdict) => verdict);
  const messageCount = commits.filter(({ message }) => message === withheldMessage).length;
  return {
    commits,
    commitsNotice: describeLeftOut([
      all.length > commits.length && `${countOf(all.length - commits.length, 'commit')} to excluded files`,
    ]),
    messagesNotice: describeLeftOut([
      messageCount > 0 && `the message of ${countOf(messageCount, 'commit')} to files that are not shared`,
    ]),
    filesNotice: describeLeftOut([
      hidden.length > 0 && countOf(hidden.length, 'hidden file'),
      withheld.length > 0 && 'excluded files',
      deleted.length > 0 &&
        `${countOf(deleted.length, 'deleted file')}, which its owner can share with --include deleted`,
    ]),
  };
}

function describeLeftOut(parts: readonly (string | false)[]): string | undefined {
  return parts.some(Boolean) ? `the share leaves out ${parts.filter(Boolean).join(', and ')}.` : undefined;
}
