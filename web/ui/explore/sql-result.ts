/** A query's rows as a table, a chart and a download. */
import { h } from 'preact';
import { useMemo } from 'preact/hooks';
import { stringifyCsv } from '../../../protocol/formatting/csv.ts';
import { printable } from '../../../protocol/formatting/printable.ts';
import type { Column, QueryResult, SourceQuery } from '../../../protocol/sources/index.ts';
import { saveAs } from '../parts/agent-files.ts';
import { counted, shortly } from '../parts/format.ts';
import { labelledButton } from '../parts/icons.ts';
import { div, loading, tag } from '../parts/tags.ts';
import { useFirst } from '../parts/widgets.ts';
import { drawCoverage } from './draw-coverage.ts';
import { drawBars } from './record-list.ts';
import { useSources } from './source-calls.ts';
import { seriesColours, TimeChart } from './time-chart.ts';
import { goTo, toIso, type View } from './view.ts';

const barsMax = 30;
const cellCharsMax = 2_000;

const isNumber = ({ type }: Column) => /^(?:\w*INT(?:EGER)?|DOUBLE|FLOAT|DECIMAL\(.*\))$/.test(type);
const isTime = ({ type }: Column) => /^(?:TIMESTAMP|DATE)/.test(type);

export function SqlResult({ view, query }: { readonly view: View; readonly query: SourceQuery }) {
  const { value, error } = useSources('query', query);
  const [shown, more] = useFirst(value?.rows ?? [], 100);
  const chart = useMemo(() => value && drawChart(view, value), [value]);
  if (value === undefined) return div('card', loading(error));

  const { columns, rows, coverage } = value;
  const looks = columns.map((column) => (isNumber(column) ? 'amount' : ''));
  const drawRow = (name: string, cells: readonly unknown[]) =>
    tag('tr')(
      '',
      cells.map((cell, at) =>
        tag(name)(
          cell === null ? `${looks[at]} quiet` : looks[at]!,
          shortly(String(cell ?? 'NULL'), cellCharsMax),
        ),
      ),
    );

  return tag('section')(
    { class: 'card', 'aria-label': 'Result' },
    div(
      'head',
      drawCoverage(`${counted(rows.length, 'row')}.`, coverage),
      labelledButton('download', 'Download CSV', () => download(value)),
    ),
    chart,
    div(
      { class: 'scroll', tabIndex: 0, role: 'group', 'aria-label': 'Rows' },
      tag('table')(
        'query-rows',
        tag('thead')(
          '',
          drawRow(
            'th',
            columns.map(({ name }) => name),
          ),
        ),
        tag('tbody')(
          '',
          shown.map((row) => drawRow('td', row)),
        ),
      ),
    ),
    more,
  );
}

/** Neither a spreadsheet nor a terminal runs anything in the file. Excel needs the byte order mark for UTF-8. */
function download({ columns, rows, coverage }: QueryResult): void {
  const cells = [columns.map(({ name }) => name), ...rows].map((row) =>
    row.map((cell) => printable(String(cell ?? ''))),
  );
  saveAs(
    coverage.isComplete ? 'query.csv' : 'query-incomplete.csv',
    new TextEncoder().encode(`\ufeff${stringifyCsv(cells)}`).buffer,
  );
}

/** The column that the statement's last `GROUP BY` names first, or else the first one. */
function findLabelColumn(sql: string, columns: readonly Column[]): number {
  const [, key = ''] = [...sql.matchAll(/\bGROUP\s+BY\s+"?(\w+)/gi)].at(-1) ?? [];
  return Math.max(
    0,
    columns.findIndex(({ name }, at) => name === key || String(at + 1) === key),
  );
}

/** One time column with numbers gives lines, and texts with a number give bars. */
function drawChart(view: View, { columns, rows }: QueryResult) {
  const positionsOf = (fits: (column: Column) => boolean) =>
    columns.flatMap((column, at) => (fits(column) ? at : []));
  const numbers = positionsOf((column) => isNumber(column) && column.name !== 'line');
  const moments = positionsOf(isTime);
  const texts = positionsOf((column) => !isNumber(column) && !isTime(column));
  const nameOf = (row: readonly unknown[]) => printable(texts.map((at) => row[at]).join(' '));
  if (numbers.length === 0 || rows.length < 2) return undefined;

  if (moments.length !== 1) {
    const label = findLabelColumn(view.sql ?? '', columns);
    const last = numbers.findLast((at) => at !== label) ?? numbers.at(-1)!;
    if (rows.length > barsMax || columns.length === 1) return undefined;
    return div(
      'wide',
      drawBars(
        columns[last]!.name,
        rows.map((row) => ({ name: nameOf(row) || String(row[label]), amount: Number(row[last]) })),
      ),
    );
  }

  const timeOf = (row: readonly unknown[]) => Date.parse(String(row[moments[0]!]));
  const groups = Map.groupBy(rows, nameOf);
  const times = [...new Set(rows.map(timeOf))].filter(Number.isFinite).sort((a, b) => a - b);
  if (groups.size * numbers.length > seriesColours.length || times.length < 2) return undefined;

  const series = [...groups].flatMap(([name, own]) => {
    const byTime = new Map(own.map((row) => [timeOf(row), row]));
    return numbers.map((at) => ({
      label: shortly(`${name} ${columns[at]!.name}`.trim(), 60),
      values: times
        .map((time) => byTime.get(time)?.[at] ?? null)
        .map((cell) => (cell === null ? null : Number(cell))),
    }));
  });
  const onZoom = (sinceMs: number, untilMs: number) =>
    goTo({ ...view, since: toIso(sinceMs), until: toIso(untilMs) });
  return h(TimeChart, { label: 'The result over time', times, series, onZoom });
}
