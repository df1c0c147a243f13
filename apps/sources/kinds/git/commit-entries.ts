/** Shows commits as records. */
import { hasWhole, isInWindow, showTime } from '../../../../protocol/sources/index.ts';
import type { Entry, Scan } from '../../scan/scan.ts';
import { describeCommit, hashCharsMin } from './describe-commit.ts';
import type { GitInput } from './git-input.ts';
import { maskDiffs } from './mask-diffs.ts';
import { type Diff, readDiffs } from './read-diffs.ts';
import type { Commit } from './read-history.ts';

const commitCharsMax = 16_000;
/** A later arrival is mentioned. */
const delayMsMin = 60_000;
const recentMax = 1_000;
/** The masked diffs of short commits, by file. The steps of one question read the same commits. */
const recent = new Map<string, Map<string, string>>();

export const placeOf = ({ hash, author }: Commit) => `commit ${hash.slice(0, 12)} by ${author.slice(0, 100)}`;

/** Without `diffs`, the entry has only the message and the names of the files. */
export function toEntry(
  { file: name, prefix }: GitInput,
  commit: Commit,
  scan: Scan,
  diffs?: ReadonlyMap<string, string>,
): Entry {
  const { hash, at, arrivedAt } = commit;
  const short = scan.collector.needles?.find(
    (needle) => needle.length >= hashCharsMin && hash.startsWith(needle.toLowerCase()),
  );

  return {
    text: describeCommit(commit, prefix, short, diffs),
    file: name,
    place:
      placeOf(commit) +
      (arrivedAt > at + delayMsMin ? `, of ${showTime(at)}, arrived ${showTime(arrivedAt)}` : ''),
    at: !isInWindow(at, scan.window) && isInWindow(arrivedAt, scan.window) ? arrivedAt : at,
    isChange: true,
  };
}

/** With the changed lines. Of a long commit, only the lines that have one of the `identifiers` are certain to be shown. */
export async function readEntries(
  input: GitInput,
  commits: readonly Commit[],
  scan: Scan,
  identifiers: readonly string[] = [],
): Promise<Entry[]> {
  const repository = { folder: input.folder, deadlineAtMs: scan.deadlineAtMs };
  const isWanted = ({ text }: { readonly text: string }) =>
    identifiers.some((identifier) => hasWhole(text, identifier));
  // Only a lookup chooses among the lines of a long commit.
  const isLookup = identifiers.length > 0;
  const keyOf = (hash: string) => JSON.stringify([hash, isLookup, input.folder, input.rules, scan.unmask]);
  const shown = new Map(
    commits.map(({ hash }) => [hash, recent.get(keyOf(hash)) ?? new Map<string, string>()]),
  );
  const missing = commits.filter(({ hash }) => !recent.has(keyOf(hash)));
  const tooLong = new Set<Diff>();

  async function* selectDiffs(): AsyncGenerator<Diff> {
    const usedChars = new Map<string, number>();
    for await (const diff of readDiffs(repository, missing)) {
      const chars = diff.lines.reduce(
        (sum, { text }) => sum + text.length + 3,
        usedChars.get(diff.hash) ?? 0,
      );
      if (chars <= commitCharsMax) {
        usedChars.set(diff.hash, chars);
        yield diff;
        continue;
      }
      const part = { ...diff, lines: diff.lines.filter(isWanted) };
      tooLong.add(part);
      yield part;
    }
  }

  for await (const diff of maskDiffs(repository, selectDiffs(), scan)) {
    // A line that matched only before it was masked would confirm a guess.
    const lines = tooLong.has(diff) ? diff.lines.filter(isWanted) : diff.lines;
    // Put a space after the diff's `+` or `-`, which would otherwise become part of the first word.
    const text = lines.map((line) => `\n${line.sign} ${line.text}`).join('');
    const own = shown.get(diff.hash)!;
    own.set(diff.file, `${own.get(diff.file) ?? ''}${tooLong.has(diff) ? ' (too long to show)' : ''}${text}`);
  }

  if (recent.size > recentMax) recent.clear();
  for (const { hash } of missing) recent.set(keyOf(hash), shown.get(hash)!);
  if (isLookup) for (const { hash } of tooLong) recent.delete(keyOf(hash));
  return commits.map((commit) => toEntry(input, commit, scan, shown.get(commit.hash)));
}
