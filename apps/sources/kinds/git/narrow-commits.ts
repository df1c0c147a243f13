/** Copying a whole history to the scanner's thread costs more than the scan, so it gets only the commits that may match. */
import { describeCommit } from './describe-commit.ts';
import type { Commit } from './read-history.ts';

const texts = new WeakMap<Commit, string>();

/**
 * Returns the commits that are `isNeeded`, and those with one of the needles in their hash, message or file names. The
 * oldest one stays too, because it shows how far the history reaches.
 */
export function narrowCommits(
  { commits, prefix }: { readonly commits: readonly Commit[]; readonly prefix: string },
  needles: readonly string[],
  isNeeded: (commit: Commit, position: number) => boolean,
  confirm: (text: string, needle: string) => boolean = () => true,
): Commit[] {
  const lower = needles.map((needle) => needle.toLowerCase());
  return commits.filter((commit, at) => {
    if (at === commits.length - 1 || isNeeded(commit, at)) return true;
    if (!texts.has(commit)) texts.set(commit, describeCommit(commit, prefix).toLowerCase());
    const text = texts.get(commit)!;
    return lower.some((term) => (text.includes(term) && confirm(text, term)) || commit.hash.startsWith(term));
  });
}
