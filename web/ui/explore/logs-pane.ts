/** The matching lines of all machines: their counts over time and by machine, and the lines themselves. */
import { h } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { foldNames } from '../../../protocol/machines/index.ts';
import type { FileScope, FoundRecord, QueryResult } from '../../../protocol/sources/index.ts';
import { counted, durationText } from '../parts/format.ts';
import { button, div, li, loading, para, small, span, tag, ul } from '../parts/tags.ts';
import { useFirst } from '../parts/widgets.ts';
import { drawCoverage } from './draw-coverage.ts';
import { chooseStepMs, countByMachine, countByTime, foldLines, listLines, readLine } from './log-queries.ts';
import { drawBars, drawRecords, viewLink, withoutTime } from './record-list.ts';
import { useSources } from './source-calls.ts';
import { TimeChart } from './time-chart.ts';
import { goTo, joinLabel, toIso, type View, viewOfQuery } from './view.ts';

export interface PaneProps {
  readonly view: View;
  /** The view's machines, and its window in absolute times. */
  readonly scope: FileScope;
}

/** The chart's bars, numbered from the start of Unix time. */
interface Steps {
  readonly stepMs: number;
  readonly first: number;
  readonly count: number;
}

const rowCounts = { first: 100, max: 1_000 } as const;
/** Zooming to the peak keeps this many bars on each side. */
const peakMargin = 2;

export function LogsPane({ view, scope }: PaneProps) {
  const [limit, setLimit] = useState<number>(rowCounts.first);
  const isFolded = view.show === 'folded';
  const totals = useSources('query', countByMachine(view, scope));
  const lines = useSources('query', (isFolded ? foldLines : listLines)(view, scope, limit));
  const steps = useMemo(() => totals.value && chooseSteps(totals.value, scope), [totals.value]);
  const counts = useSources('query', steps && countByTime(view, scope, steps.stepMs));
  const [machines, moreMachines] = useFirst(totals.value?.rows ?? [], 12);
  // A query of logs is refused if the sources have only tables.
  const catalogue = useSources('catalogue', totals.error === undefined ? undefined : {});
  if (catalogue.value?.entries.every(({ logs }) => logs.length === 0)) {
    return para('quiet', 'No logs are shared with you. The tab SQL has the shared tables.');
  }
  if (totals.value === undefined) return div('card', loading(totals.error));

  const total = totals.value.rows.reduce((sum, row) => sum + Number(row[1]), 0);
  const coverage = drawCoverage(
    `${counted(total, 'log line')}.`,
    totals.value.coverage,
    counts.value?.coverage,
    lines.value?.coverage,
  );
  if (total === 0) return div('card', coverage, suggestWidening(view));

  const bars = machines.map(([name, amount]) => ({
    name: viewLink({ ...view, on: String(name) }, '', String(name)),
    amount: Number(amount),
  }));
  const rows = lines.value?.rows;
  return [
    tag('section')(
      { class: 'card', 'aria-label': 'Counts' },
      div(
        'head',
        coverage,
        viewLink({ ...viewOfQuery(totals.value.query), label: view.label }, '', 'Open as SQL'),
      ),
      steps &&
        (counts.value
          ? h(Histogram, { view, steps, result: counts.value })
          : div('chart', loading(counts.error))),
      drawBars('Lines by machine', bars),
      moreMachines,
    ),
    tag('section')(
      { class: 'card flush', 'aria-label': 'Lines' },
      rows === undefined && loading(lines.error),
      rows &&
        (isFolded
          ? drawFolded({ ...view, label: joinLabel(view, lines.value!.coverage) }, rows)
          : drawRecords(view, keepEntriesUpright(rows.map(readLine)))),
      rows?.length === limit &&
        para(
          'quiet',
          `These are the ${isFolded ? 'most frequent' : (view.order ?? 'newest')} ${limit}. `,
          limit < rowCounts.max
            ? button('Show more', () => setLimit(rowCounts.max), 'slight')
            : 'Narrow the search to see others.',
        ),
    ),
  ];
}

/** The lines of a stack trace share one time. They read downwards, also in a list that starts with the newest. */
function keepEntriesUpright(records: readonly FoundRecord[]): FoundRecord[] {
  const entries = Map.groupBy(records, ({ machine, source, file, at }) =>
    JSON.stringify([machine, source, file, at]),
  );
  return [...entries.values()].flatMap((lines) =>
    lines.some(({ text }) => /^\s/.test(text)) ? lines.toSorted((a, b) => a.line! - b.line!) : lines,
  );
}

function suggestWidening(view: View) {
  return div(
    'row links',
    (view.since ?? view.until) &&
      viewLink({ ...view, since: undefined, until: undefined }, '', 'Search at any time'),
    view.q &&
      viewLink(
        { tab: 'everywhere', q: view.q, label: view.label },
        '',
        'Look in code, commits and databases',
      ),
  );
}

/** Returns `undefined` if no line has a time. */
function chooseSteps({ rows }: QueryResult, { since, until }: FileScope): Steps | undefined {
  const times = rows
    .flatMap((row) => row.slice(2))
    .flatMap((time) => (time === null ? [] : Date.parse(String(time))));
  if (times.length === 0) return undefined;

  const fromMs = since === undefined ? Math.min(...times) : Date.parse(since);
  const toMs = until === undefined ? Math.max(...times, ...(since ? [Date.now()] : [])) : Date.parse(until);
  const stepMs = chooseStepMs(toMs - fromMs);
  const first = Math.floor(fromMs / stepMs);
  return { stepMs, first, count: Math.floor(toMs / stepMs) - first + 1 };
}

function Histogram({
  view,
  steps,
  result,
}: {
  readonly view: View;
  readonly steps: Steps;
  readonly result: QueryResult;
}) {
  const { stepMs, first, count } = steps;
  const { times, series } = useMemo(() => {
    const byStep = new Map(result.rows.map((row) => [Number(row[0]), row]));
    const all = Array.from({ length: count }, (_, offset) => first + offset);
    const read = (label: string, column: number) => ({
      label,
      values: all.map((step) => Number(byStep.get(step)?.[column] ?? 0)),
    });
    return { times: all.map((step) => step * stepMs), series: [read('Lines', 1), read('Errors', 2)] };
  }, [result]);

  // The window does not grow into the future, unless a machine's clock has put lines there.
  const latestMs = Math.max(Date.now(), times.at(-1)! + stepMs);
  const zoomed = (sinceMs: number, untilMs: number): View => ({
    ...view,
    since: toIso(Math.floor(sinceMs / stepMs) * stepMs),
    until: toIso(Math.ceil(Math.min(untilMs, latestMs) / stepMs) * stepMs),
  });
  const { values } = series.findLast((line) => line.values.some(Boolean)) ?? series[0]!;
  const peakMs = times[values.indexOf(Math.max(...values))]!;
  const halfMs = (count * stepMs) / 2;

  return [
    h(TimeChart, {
      label: 'Lines over time',
      times,
      series,
      stepMs,
      onZoom: (...window) => goTo(zoomed(...window)),
    }),
    div(
      'row links',
      small(`Each bar is ${durationText(stepMs)}. Drag to zoom.`),
      viewLink(
        zoomed(peakMs - peakMargin * stepMs, peakMs + (peakMargin + 1) * stepMs),
        '',
        'Zoom to the peak',
      ),
      viewLink(zoomed(times[0]! - halfMs, times.at(-1)! + halfMs), '', 'Zoom out'),
    ),
  ];
}

function drawFolded(view: View, rows: QueryResult['rows']) {
  return ul(
    { class: 'records', 'aria-label': 'Kinds of line' },
    rows.map(([template, count, machines, isFailure, example]) =>
      li(
        '',
        viewLink(
          { ...view, like: String(template), show: undefined },
          isFailure ? 'record failure' : 'record',
          span('when', `${Number(count).toLocaleString('en')} like this`),
          span('where', foldNames(String(machines).split(','))),
          span('what', withoutTime(String(example))),
        ),
      ),
    ),
  );
}
