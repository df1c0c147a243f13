/** The history of a repository, as far as the share's rules allow. */
import { showTime } from '../../../../protocol/sources/index.ts';
import type { SourceInput, SourceKind } from '../../source.ts';
import { toTable } from '../rows/index.ts';
import { type Commit, toEntries } from './read-history.ts';

export interface GitInput extends SourceInput {
  readonly kind: 'git';
  readonly commits: readonly Commit[];
  /** Why commits are missing. */
  readonly notice?: string;
}

const toColumns = (...names: string[]) =>
  names.map((name) => ({ name, type: name === 'time' ? 'TIMESTAMP' : 'VARCHAR' }));

export const gitKind: SourceKind<GitInput> = {
  needsConsent: true,
  listTables({ commits, notice }) {
    if (notice !== undefined) throw new Error(notice);
    return [
      toTable('commits', toColumns('hash', 'author', 'time', 'subject'), () =>
        commits.map(({ hash, author, at, message }) => [
          hash,
          author,
          showTime(at),
          message.split('\n', 1)[0]!,
        ]),
      ),
      toTable('diffs', toColumns('hash', 'author', 'time', 'file', 'sign', 'text'), () =>
        commits.flatMap(toDiffRows),
      ),
    ].map((table) => ({ ...table, isStandard: true }));
  },
  scan({ commits, notice }, { collector, notify }) {
    if (notice !== undefined) notify(notice, 'cut');
    for (const entry of toEntries(commits, collector.needles ?? [])) collector.add(entry);
  },
};

function toDiffRows({ hash, author, at, changes }: Commit) {
  return changes.flatMap(({ file = '', lines = '? (too long to show)' }) =>
    lines.split('\n').map((line) => [hash, author, showTime(at), file, line.slice(0, 1), line.slice(2)]),
  );
}
