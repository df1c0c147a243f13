/** The text of a commit's record. */
import type { Commit } from './read-history.ts';

export const hashCharsMin = 7;
/** In a match, older commits have only their messages and file names. */
export const withLinesMax = 100;

export function describeCommit(
  { hash, message, changes, tags }: Commit,
  prefix: string,
  shortHash = hash.slice(0, hashCharsMin),
  diffs?: ReadonlyMap<string, string>,
): string {
  const files = changes.map(({ status, file, oldFile }) => {
    const rename = status === 'R' ? ` renamed${oldFile ? ` from ${prefix}${oldFile}` : ''}` : '';
    return `${prefix}${file}:${rename}${diffs?.get(file) ?? ''}`;
  });
  return [`commit ${shortHash}: ${message}`, ...(tags ? [`Tags: ${tags}`] : []), ...files].join('\n');
}
