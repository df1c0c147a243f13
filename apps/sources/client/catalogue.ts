/** The tables, columns and logs of all sources. Equal sources appear once. */
import type { Agent } from '../../../client/connection/index.ts';
import { countOf } from '../../../protocol/formatting/count-of.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import {
  type Catalogue,
  type FileScope,
  joinWindows,
  type LogDescription,
  quoteName,
  showTime,
  type TableDescription,
} from '../../../protocol/sources/index.ts';
import { type AskAccess, askSources, sumCoverage } from './ask-sources.ts';
import { describeSources, listNames } from './describe-coverage.ts';
import { selectSources } from './select-sources.ts';

type Entry = Catalogue['entries'][number];

const describeMs = 10_000;
const standardTables = {
  lines:
    "lines(machine, source, kind, file, line, time, text): kind is 'log', 'command' or 'text'; time is UTC",
  requests:
    'requests(the same, client, username, method, path, query, status, bytes, referer, agent): access logs; also duration, in seconds',
};
const shortTypes: Readonly<Record<string, string>> = { VARCHAR: '', BIGINT: ' int' };

export async function readCatalogue(
  agent: Agent,
  scope: FileScope = {},
  access: AskAccess = {},
): Promise<Catalogue> {
  const { path, timeoutMs = describeMs } = scope;
  const selection = await selectSources(agent, scope, access);
  const outcomes = await askSources(agent, selection, () => ({ kind: 'describe', path, timeoutMs }), access);

  const all = outcomes.flatMap(({ from: { machine, source }, reply }) => {
    const { logs = [], tables = [], textFiles = [], textFileCount = 0 } = reply ?? {};
    const isEmpty = logs.length + tables.length + textFileCount === 0;
    return isEmpty ? [] : { sources: [{ machine, source }], logs, tables, textFiles, textFileCount };
  });
  const alike = Map.groupBy(all, ({ logs, tables, textFiles }) =>
    JSON.stringify([logs.map(({ name, isAccessLog }) => [name, isAccessLog]), tables, textFiles]),
  );
  return { entries: [...alike.values()].map(mergeEntries), coverage: sumCoverage(selection, outcomes) };
}

function mergeEntries(entries: readonly Entry[]): Entry {
  const { logs, tables, textFiles } = entries[0]!;
  return {
    sources: entries.flatMap(({ sources }) => sources),
    logs: logs.map((log, at) => {
      const copies = entries.map((entry) => entry.logs[at]!);
      return { ...log, ...joinWindows(copies), fileCount: Math.max(...copies.map((copy) => copy.fileCount)) };
    }),
    tables,
    textFiles,
    textFileCount: entries.reduce((sum, { textFileCount }) => sum + textFileCount, 0),
  };
}

/** A catalogue that is too long loses its samples and columns, and then its last lines. It says so. */
export function describeCatalogue({ entries }: Catalogue, charsMax = Infinity): string {
  if (entries.length === 0) return 'No source has listed a table.';
  const logs = entries.flatMap((entry) => entry.logs);
  const head = [
    ...(logs.length > 0 || entries.some(({ textFileCount }) => textFileCount > 0)
      ? [standardTables.lines]
      : []),
    ...(logs.some(({ isAccessLog }) => isAccessLog) ? [standardTables.requests] : []),
  ];

  const whole = [...head, ...entries.flatMap(describeEntry)].join('\n');
  if (whole.length <= charsMax) return whole;

  const charsEach = Math.max(200, Math.floor(charsMax / entries.length));
  const short = entries.map((entry) => {
    const text = describeEntry(entry).join('\n');
    const names = [...entry.tables, ...entry.logs].map(({ name }) => name).join(', ');
    return text.length <= charsEach
      ? text
      : oneLine(`${describeSources(entry.sources)}: ${names}`, charsEach);
  });
  const shown = [...head, ...short].join('\n').slice(0, charsMax).toWellFormed();
  return `${shown}\nThis list is shortened. Give an owner or a path for more, or run DESCRIBE and a table's name.`;
}

function describeEntry({ sources, logs, tables, textFiles, textFileCount }: Entry): string[] {
  const texts =
    textFileCount === 0 ? [] : [`lines of ${listNames(textFiles) || countOf(textFileCount, 'text file')}`];
  const items = [...logs.map(describeLog), ...tables.map(describeTable), ...texts];
  return [`${describeSources(sources)}:`, ...items.map((item) => `  ${item}`)];
}

function describeLog({ name, fileCount, since, until, sample, isAccessLog }: LogDescription): string {
  const showBound = (at: typeof since) => (at === undefined ? '?' : showTime(at).slice(0, 16));
  const first = showBound(since);
  const last = showBound(until);
  const facts = [
    `${isAccessLog ? 'requests' : 'lines'} of ${oneLine(name, 200)}`,
    ...(fileCount > 1 ? [`and ${countOf(fileCount - 1, 'rotated file')}`] : []),
    since === undefined ? '(no times)' : `(${first} to ${last!.replace(first!.slice(0, 11), '')})`,
  ];
  return `${facts.join(' ')}: ${oneLine(sample, 300)}`;
}

function describeTable({ name, columns }: TableDescription): string {
  const show = (word: string) => (/^[a-z_]\w*$/i.test(word) ? word : quoteName(oneLine(word, 200)));
  const shown = columns.map(
    (column) => show(column.name) + (shortTypes[column.type] ?? ` ${oneLine(column.type, 40).toLowerCase()}`),
  );
  return `${show(name)}(${shown.join(', ') || '…'})`;
}
