/** Chooses the commits that a lookup, a match, a comparison or a citation needs, and reads only their diffs. */
import { hasWhole, isIdentifier, isInWindow, rareHitsMax } from '../../../../protocol/sources/index.ts';
import type { Scan } from '../../scan/scan.ts';
import { readEntries, toEntry } from './commit-entries.ts';
import { withLinesMax } from './describe-commit.ts';
import type { GitInput } from './git-input.ts';
import type { Commit } from './read-history.ts';
import type { Candidates } from './word-index.ts';

/** A common clue gets only its count and its newest commits, because reading a commit costs most. */
const sampleCounts = { alone: 10, amongMany: 1 } as const;
/** Among many clues, a word is common sooner than an identifier. */
const rareWordHitsMax = 8;
/** The word index counts only these exactly. */
const oneWord = /^[\p{L}\d_.@/-]+$/u;

const isInside = ({ at, arrivedAt }: Commit, { window }: Scan) =>
  isInWindow(at, window) || isInWindow(arrivedAt, window);

export async function scanHistory(input: GitInput, scan: Scan): Promise<void> {
  const { place } = scan.collector;
  const oldestAt = input.commits.at(-1)?.at ?? 0;
  // A window without a start reaches back to the first commit.
  const startsAfterOldest = scan.window.since! > oldestAt;
  if (!startsAfterOldest) {
    for (const { text, severity } of input.gaps) scan.notify(`${input.file}: ${text}`, severity);
  }

  if (input.candidates !== undefined) return lookUp(input, input.candidates, scan);
  if (place === undefined) return scanWindow(input, scan);

  const start = /^commit (\w{7,})/.exec(place)?.[1];
  const cited = input.commits.filter(({ hash }) => start !== undefined && hash.startsWith(start));
  for (const entry of await readEntries(input, cited, scan)) scan.collector.add({ ...entry, place });
}

async function scanWindow(input: GitInput, scan: Scan): Promise<void> {
  const { collector, window } = scan;
  const { file } = input;
  const commits = input.commits.filter((commit) => isInside(commit, scan));
  const older = commits.splice(withLinesMax);

  for (const { action, from, to, at } of input.moves) {
    if (window.since === undefined || !isInWindow(at, window)) continue;
    const text = `git ${action} moved the checkout from commit ${from.slice(0, 7)} to commit ${to.slice(0, 7)}`;
    collector.add({ text, file, place: `commit ${to.slice(0, 12)}`, at, isChange: true });
  }
  for (const entry of await readEntries(input, commits, scan)) collector.add(entry);
  for (const commit of older) {
    scan.checkTime();
    const entry = toEntry(input, commit, scan);
    const lower = entry.text.toLowerCase();
    if (collector.needles?.some((needle) => lower.includes(needle)) ?? true) collector.add(entry);
  }

  if (older.length > 0 && collector.needles !== undefined) {
    scan.notify(`Words were not matched in the diffs of commits before the newest ${withLinesMax}.`);
  }
}

async function lookUp(input: GitInput, { byHash, unreadCount }: Candidates, scan: Scan): Promise<void> {
  const { collector, notify } = scan;
  const identifiers = collector.needles ?? [];
  if (unreadCount > 0) notify('The diffs of older commits were not searched in time. Ask again.', 'cut');
  const searches = listSearches(input, byHash, scan);

  for (;;) {
    const turns = searches.map((search) => search.pending.splice(0, search.wantedCount - search.foundCount));
    const batch = [...new Set(turns.flat())];
    if (batch.length === 0) break;
    const entries = await readEntries(input, batch, scan, identifiers);

    for (const [at, search] of searches.entries()) {
      const found = turns[at]!.map((commit) => entries[batch.indexOf(commit)]!).filter(({ text }) =>
        hasWhole(text, search.identifier),
      );
      search.foundCount += found.length;
      collector.needles = [search.identifier];
      for (const entry of found) collector.add({ ...entry, sampledCount: search.sampledCount });
    }
    collector.needles = identifiers;
  }

  if (searches.some(({ foundCount }) => foundCount > rareHitsMax)) {
    notify(`Counting commits stopped at ${rareHitsMax + 1}.`);
  } else if (input.filesNotice !== undefined && searches.every(({ foundCount }) => foundCount === 0)) {
    notify('The history of files that are not shared was not searched.', 'masked');
  }
}

/** For each identifier, the commits that may contain it. Commits in the window come first. */
function listSearches(input: GitInput, byHash: Candidates['byHash'], scan: Scan) {
  const identifiers = scan.collector.needles ?? [];
  const texts = input.commits.map((commit) => toEntry(input, commit, scan).text.toLowerCase());

  return identifiers.map((identifier) => {
    const lower = identifier.toLowerCase();
    const all = input.commits.filter(
      ({ hash }, at) =>
        byHash.get(hash)?.includes(identifier) || (texts[at]!.includes(lower) && hasWhole(texts[at]!, lower)),
    );
    const { inside = [], outside = [] } = Object.groupBy(all, (commit) =>
      isInside(commit, scan) ? 'inside' : 'outside',
    );
    const count = inside.length || outside.length;
    const isAlone = identifiers.length === 1;
    const isCommon =
      oneWord.test(identifier) &&
      count > (isAlone || isIdentifier(identifier) ? rareHitsMax : rareWordHitsMax);
    const shownCount = isAlone ? sampleCounts.alone : sampleCounts.amongMany;
    return {
      identifier,
      pending: [...inside, ...outside],
      foundCount: 0,
      wantedCount: isCommon ? shownCount : Math.min(count, rareHitsMax + 1),
      sampledCount: isCommon ? count : undefined,
    };
  });
}
