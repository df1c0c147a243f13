/**
 * Remembers the words that each commit changed, so that git computes a diff once, and not for each clue. The words are
 * not masked. They only choose the commits that a lookup reads.
 */
import { hasWhole } from '../../../../protocol/sources/index.ts';
import { readDiffs } from './read-diffs.ts';
import type { Commit } from './read-history.ts';
import { GitTimeout, type Repository } from './run-git.ts';

/** Git is asked again for the commits that do not fit. */
const charsMax = 32 * 2 ** 20;
const separators = /[\s"'`()[\]{}<>,;:=*+|&!?#]+/;

const listWords = (text: string) => text.toLowerCase().split(separators).filter(Boolean);

export interface Candidates {
  /** For each commit, the identifiers that its changed lines may have. */
  readonly byHash: ReadonlyMap<string, readonly string[]>;
  /** The commits for which the time ran out. The next lookup continues with them. */
  readonly unreadCount: number;
}

export function createWordIndex() {
  const known = new Map<string, string>();
  let chars = 0;
  let queue: Promise<unknown> = Promise.resolve();

  async function find(
    repository: Repository,
    commits: readonly Commit[],
    identifiers: readonly string[],
  ): Promise<Candidates> {
    const wanted = identifiers.map((identifier) => ({ identifier, parts: listWords(identifier) }));
    const byHash = new Map<string, string[]>();
    let unreadCount = commits.length;

    function check(hash: string, words: string): void {
      const found = wanted.filter(({ parts }) =>
        parts.every((part) => words.includes(part) && (words.includes(` ${part} `) || hasWhole(words, part))),
      );
      if (found.length > 0) {
        byHash.set(
          hash,
          found.map(({ identifier }) => identifier),
        );
      }
      unreadCount -= 1;
    }

    const missing = commits.filter(({ hash }) => !known.has(hash));
    for (const { hash } of commits) if (known.has(hash)) check(hash, known.get(hash)!);
    try {
      for await (const { hash, words } of readWords(repository, missing)) {
        check(hash, words);
        if (known.has(hash) || chars + words.length > charsMax) continue;
        known.set(hash, words);
        chars += words.length;
      }
    } catch (error) {
      if (!(error instanceof GitTimeout)) throw error;
    }
    return { byHash, unreadCount };
  }

  // Lookups take turns, so that the second finds what the first has read.
  return (...given: Parameters<typeof find>) => {
    const found = queue.then(() => find(...given));
    queue = Promise.allSettled([found]);
    return found;
  };
}

async function* readWords(repository: Repository, commits: readonly Commit[]) {
  const diffs = readDiffs(repository, commits);
  let next = await diffs.next();
  for (const { hash } of commits) {
    const words = new Set<string>();
    for (; !next.done && next.value.hash === hash; next = await diffs.next()) {
      for (const word of listWords(next.value.lines.map(({ text }) => text).join(' '))) words.add(word);
    }
    yield { hash, words: [...words].join(' ') };
  }
}
