/** Chooses the commits that a lookup, a match, a comparison or a citation needs, and reads only their diffs. */
import { countOf } from '../../../../protocol/count-of.ts';
import { hasWhole, isInWindow, rareHitsMax } from '../../../../protocol/sources/index.ts';
import type { Scan } from '../../scan/scan.ts';
import { readEntries, toEntry } from './commit-entries.ts';
import type { GitInput } from './git-input.ts';
import type { Commit } from './read-history.ts';
import type { Candidates } from './word-index.ts';

/** In a match, older commits have only their messages and file names. */
const withLinesMax = 100;
const batchCommits = 100;

const isInside = ({ at, arrivedAt }: Commit, { window }: Scan) =>
  isInWindow(at, window) || isInWindow(arrivedAt, window);

export async function scanHistory(input: GitInput, scan: Scan): Promise<void> {
  const { place } = scan.collector;
  const oldestAt = input.commits.at(-1)?.at ?? 0;
  if (!(scan.window.since! > oldestAt))
    for (const { text, severity } of input.gaps) scan.notify(`${input.file}: ${text}`, severity);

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
    if (collector.needles?.some((one) => lower.includes(one)) ?? true) collector.add(entry);
  }

  if (older.length > 0 && collector.needles !== undefined)
    scan.notify(
      `${file}: words were matched in all messages, and in the lines of the newest ${withLinesMax} commits. A lookup reads all lines.`,
    );
}

async function lookUp(input: GitInput, { byHash, unreadCount }: Candidates, scan: Scan): Promise<void> {
  const { collector, notify } = scan;
  const identifiers = collector.needles ?? [];
  const counts = new Map(identifiers.map((one) => [one, 0]));
  const isRare = (identifier: string) => counts.get(identifier)! <= rareHitsMax;
  if (unreadCount > 0)
    notify(
      `${input.file}: the lines of ${countOf(unreadCount, 'older commit')} were not searched in time. Ask again.`,
      'cut',
    );

  let pending = input.commits
    .flatMap((commit) => {
      const lower = toEntry(input, commit, scan).text.toLowerCase();
      const named = identifiers.filter((one) => lower.includes(one.toLowerCase()) && hasWhole(lower, one));
      const possible = [...named, ...(byHash.get(commit.hash) ?? [])];
      return possible.length === 0 ? [] : { commit, possible };
    })
    .sort((a, b) => Number(isInside(b.commit, scan)) - Number(isInside(a.commit, scan)));

  for (; pending.length > 0; pending = pending.filter(({ possible }) => possible.some(isRare))) {
    const batch = pending.splice(0, batchCommits).map(({ commit }) => commit);
    for (const entry of await readEntries(input, batch, scan, identifiers)) {
      const found = identifiers.filter((one) => isRare(one) && hasWhole(entry.text, one));
      for (const one of found) counts.set(one, counts.get(one)! + 1);
      collector.needles = found;
      collector.add(entry);
    }
    collector.needles = identifiers;
  }

  const common = identifiers.filter((one) => !isRare(one));
  if (common.length > 0)
    notify(
      `${input.file}: counting stopped at the newest ${rareHitsMax + 1} commits with ${common.join(', ')}. A query counts all.`,
    );
  if (input.filesNotice !== undefined) notify(`${input.file}: ${input.filesNotice}`, 'masked');
}
