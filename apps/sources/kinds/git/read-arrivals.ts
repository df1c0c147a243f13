/** Finds when commits reached this checkout, from its merges and its reflog. */
import type { Commit } from './read-history.ts';
import { type Repository, runGit } from './run-git.ts';

const reflogMax = 2_000;

/** A reset or a checkout changes the files without a new commit. */
export interface Move {
  readonly action: string;
  readonly from: string;
  readonly to: string;
  readonly at: number;
}

export async function readArrivals(repository: Repository, commits: readonly Commit[]) {
  if (commits.length === 0) return { commits, moves: [] };
  const branch = (await runGit(repository, ['rev-parse', '--symbolic-full-name', 'HEAD'])).trim();
  const [ofBranch, ofHead] = await Promise.all([
    readReflog(repository, branch),
    readReflog(repository, 'HEAD'),
  ]);
  const byHash = new Map(commits.map((commit) => [commit.hash, commit]));

  const mainLine: Commit[] = [];
  for (let commit = commits[0]; commit !== undefined; commit = byHash.get(commit.parents[0] ?? '')) {
    mainLine.push(commit);
  }
  const merged = findFirstTimes(byHash, mainLine.reverse());
  const tips = ofBranch.filter(({ hash }) => byHash.has(hash));
  // The oldest entry, such as the clone, changed nothing that was there before.
  const pulled = findFirstTimes(
    byHash,
    tips.map((tip, position) => (position === 0 ? { ...tip, at: 0 } : tip)),
  );

  return {
    commits: commits.map((commit) => ({
      ...commit,
      arrivedAt: Math.max(commit.at, merged.get(commit.hash) ?? 0, pulled.get(commit.hash) ?? 0),
    })),
    moves: ofHead.flatMap(({ action, hash: to, at }, position): Move[] => {
      const from = ofHead[position - 1]?.hash ?? to;
      return from !== to && ['reset', 'checkout'].includes(action) ? [{ action, from, to, at }] : [];
    }),
  };
}

/** The oldest entry comes first. */
async function readReflog(repository: Repository, name: string) {
  const text = await runGit(repository, [
    'log',
    '-g',
    `-${reflogMax}`,
    '--date=unix',
    '--format=%H %gd %gs',
    name,
    '--',
  ]);
  return [...text.matchAll(/^(\w+) \S*@\{(\d+)\} (\w*)/gm)]
    .map(([, hash = '', seconds, action = '']) => ({ hash, at: Number(seconds) * 1_000, action }))
    .reverse();
}

/** Gives each commit the time of the first tip that contains it. */
function findFirstTimes(byHash: ReadonlyMap<string, Commit>, tips: readonly Pick<Commit, 'hash' | 'at'>[]) {
  const times = new Map<string, number>();
  for (const tip of tips) {
    const pending = [tip.hash];
    for (const hash of pending) {
      if (times.has(hash)) continue;
      times.set(hash, tip.at);
      pending.push(...(byHash.get(hash)?.parents ?? []));
    }
  }
  return times;
}
