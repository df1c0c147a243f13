/** The tables of a catalogue, and queries that run on them as they are. */
import { type Catalogue, quoteName, type SourceName } from '../../../protocol/sources/index.ts';

export interface ShownTable {
  readonly name: string;
  readonly columns: string[];
  readonly sources: readonly SourceName[];
  readonly timeColumn?: string | undefined;
}

export interface Example {
  readonly title: string;
  readonly sql: string;
}

const lineColumns = ['machine', 'source', 'kind', 'file', 'line', 'time', 'text'];
const requestColumns = [
  ...lineColumns,
  'client',
  'username',
  'method',
  'path',
  'query',
  'status',
  'bytes',
  'referer',
  'agent',
];
const examplesMax = 8;

export function listTables({ entries }: Catalogue): ShownTable[] {
  const all = entries.flatMap(({ logs, textFileCount, tables, sources }): ShownTable[] => [
    ...(logs.length + textFileCount > 0 ? [{ name: 'lines', columns: lineColumns, sources }] : []),
    ...(logs.some(({ isAccessLog }) => isAccessLog)
      ? [{ name: 'requests', columns: requestColumns, sources }]
      : []),
    ...tables.map(({ name, columns, timeColumn }) => ({
      name,
      columns: columns.map((column) => column.name),
      timeColumn,
      sources,
    })),
  ]);
  const alike = Map.groupBy(all, ({ name, columns }) => JSON.stringify([name, columns]));
  return [...alike.values()].map((own) => ({ ...own[0]!, sources: own.flatMap(({ sources }) => sources) }));
}

export function listExamples(tables: readonly ShownTable[]): Example[] {
  return tables.flatMap(listOwnExamples).slice(0, examplesMax);
}

function listOwnExamples({ name, columns, timeColumn }: ShownTable): Example[] {
  if (columns === lineColumns) {
    return [
      {
        title: 'Lines per hour and machine',
        sql: "SELECT date_trunc('hour', time) AS hour, machine, count(*) AS lines\nFROM lines WHERE time IS NOT NULL GROUP BY ALL ORDER BY 1",
      },
      countBy(
        'Most frequent errors',
        'pattern(text)',
        'message',
        "lines WHERE kind <> 'text' AND text ILIKE '%error%'",
      ),
    ];
  }
  if (columns === requestColumns) {
    return [
      countBy('Requests by status', 'status::TEXT', 'status', 'requests'),
      countBy('Failing paths', 'path', 'path', 'requests WHERE status >= 500'),
    ];
  }
  if (timeColumn === undefined) return [];

  const sql = `SELECT date_trunc('day', TRY_CAST(${quoteName(timeColumn)} AS TIMESTAMP)) AS day, count(*) AS n\nFROM ${quoteName(name)} GROUP BY 1 ORDER BY 1`;
  return [{ title: `Rows of ${name} per day`, sql }];
}

function countBy(title: string, value: string, column: string, from: string): Example {
  return {
    title,
    sql: `SELECT ${value} AS ${column}, count(*) AS n\nFROM ${from} GROUP BY 1 ORDER BY 2 DESC LIMIT 20`,
  };
}
