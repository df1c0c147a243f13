/** The SQL tables of a repository: `commits`, `commit_files` and `diffs`. */
import { hash as digest } from 'node:crypto';
import { joinWindows } from '../../../../protocol/sources/index.ts';
import type { Row, Table, TableHints, TableIdentity } from '../../source.ts';
import type { GitInput } from './git-input.ts';
import { maskDiffs } from './mask-diffs.ts';
import { readDiffs } from './read-diffs.ts';
import type { Commit } from './read-history.ts';

/** Parts of `diffs` are cached separately, so a new commit, a window or a second attempt reads only some of them. */
const partCommits = 500;
const batchRows = 5_000;
/** About 2 kB in each reply. A clone that is further behind counts too, with a notice. */
const ancestorsMax = 200;
const types: Readonly<Record<string, string>> = {
  time: 'TIMESTAMP',
  arrived: 'TIMESTAMP',
  parents: 'BIGINT',
  line: 'BIGINT',
};

const toIso = (ms: number) => new Date(ms).toJSON();
const startRow = ({ hash, author, at }: Commit) => [hash, author, toIso(at)];

export function listHistoryTables(input: GitInput): Table[] {
  const { commits, prefix, commitsNotice, messagesNotice, filesNotice, tags } = input;
  const version = digest('sha256', JSON.stringify([input.head, input.rules, commits[0]?.arrivedAt, tags]));
  const identities = identifyHistory(input);

  function toTable(
    name: string,
    columns: readonly string[],
    notice: string | undefined,
    read: (hints: TableHints) => Iterable<readonly Row[]> | AsyncIterable<readonly Row[]>,
  ): Table {
    return {
      name,
      isStandard: true,
      version,
      identities,
      open: (hints) => ({
        columns: ['hash', 'author', 'time', ...columns].map((column) => ({
          name: column,
          type: types[column] ?? 'VARCHAR',
        })),
        time: { position: 2, read: (cell) => (cell === '' ? undefined : Date.parse(cell)) },
        read(report) {
          const where = prefix && `in ${prefix}, `;
          for (const gap of input.gaps) report({ ...gap, text: where + gap.text });
          if (notice !== undefined) report({ severity: 'masked', text: where + notice });
          if (name === 'commits' && messagesNotice !== undefined) {
            report({ severity: 'masked', text: where + messagesNotice, columns: ['subject', 'body'] });
          }
          return read(hints);
        },
      }),
    };
  }

  function toCommitRow(commit: Commit): Row {
    const [subject = '', ...body] = commit.message.split(/\r?\n\r?\n/);
    const details = [
      tags?.[commit.hash] ?? null,
      String(commit.parents.length),
      commit.parents.join(' '),
      toIso(commit.arrivedAt),
      prefix.slice(0, -1) || '.',
    ];
    return [...startRow(commit), subject.replaceAll(/\s*\n/g, ' '), body.join('\n\n'), ...details];
  }

  const toFileRows = (commit: Commit): Row[] =>
    commit.changes.map(({ file, status, oldFile }) => [
      ...startRow(commit),
      prefix + file,
      status,
      oldFile ? prefix + oldFile : null,
    ]);

  const parts = commits.length === 0 ? [[]] : split(commits.toReversed(), partCommits);
  const diffs = parts.map(
    (own, position): Table => ({
      ...toTable('diffs', ['file', 'sign', 'text', 'line'], filesNotice, (hints) =>
        readDiffRows(input, own.toReversed(), hints),
      ),
      version: digest('sha256', [input.rules, ...own.map(({ hash }) => hash)].join()),
      part: { position, ...joinWindows(own.map(({ at }) => ({ since: at, until: at }))) },
      costlyColumn: 'text',
    }),
  );

  return [
    toTable(
      'commits',
      ['subject', 'body', 'tags', 'parents', 'parent_hashes', 'arrived', 'repository'],
      commitsNotice,
      () => split(commits.map(toCommitRow), batchRows),
    ),
    toTable('commit_files', ['file', 'status', 'old_file'], filesNotice, () =>
      split(commits.flatMap(toFileRows), batchRows),
    ),
    ...diffs.reverse(),
  ];
}

/** Clones share their root, but so do projects from one starter. A shallow clone lacks it, but may have the same head. */
function identifyHistory({ head, commits }: GitInput): TableIdentity[] {
  const byHead = { id: digest('sha256', head) };
  const root = commits.at(-1);
  if (root === undefined) return [byHead];

  const [latest, ...ancestors] = commits
    .slice(0, ancestorsMax + 1)
    .map(({ hash }) => digest('sha256', hash, 'base64url').slice(0, 8));
  return [byHead, { id: digest('sha256', root.hash), head: latest, ancestors }];
}

/** A rename, and a change without lines, has a row whose sign is git's letter for it. */
async function* readDiffRows({ folder, prefix }: GitInput, commits: readonly Commit[], hints: TableHints) {
  const repository = { folder, deadlineAtMs: hints.deadlineAtMs };
  const hasText = hints.usesColumn?.('text') ?? true;
  const starts = new Map(commits.map((commit) => [commit.hash, startRow(commit)]));
  const diffs = readDiffs(repository, commits);
  const withLines = new Set<string>();
  const rows: Row[] = [];

  for await (const { hash, file, lines } of hasText ? maskDiffs(repository, diffs, hints) : diffs) {
    const start = [...starts.get(hash)!, prefix + file];
    withLines.add(hash + file);
    for (const { sign, text, number } of lines) {
      rows.push([...start, sign, hasText ? text.replace(/\r$/, '') : null, String(number)]);
      if (rows.length >= batchRows) yield rows.splice(0);
    }
  }

  for (const { hash, changes } of commits) {
    for (const { status, file, oldFile } of changes) {
      if (status !== 'R' && withLines.has(hash + file)) continue;
      const text = oldFile ? `renamed from ${prefix}${oldFile}` : null;
      rows.push([...starts.get(hash)!, prefix + file, status, text, null]);
    }
  }
  yield* split(rows, batchRows);
}

function split<Item>(items: readonly Item[], size: number): Item[][] {
  return Array.from({ length: Math.ceil(items.length / size) }, (_, at) =>
    items.slice(at * size, (at + 1) * size),
  );
}
