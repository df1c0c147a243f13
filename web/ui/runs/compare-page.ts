/** Compares batches: their cost and time, their accuracy if they have right answers, and the cases in which they differ. */
import { h } from 'preact';
import type { BatchInput } from '../../../apps/runs/index.ts';
import type { BatchScores } from '../../../apps/scores/index.ts';
import {
  describeAccuracy,
  describeCaseScore,
  describeDifference,
  explainScores,
} from '../../../protocol/formatting/scores.ts';
import type { ShownNow } from '../../../server/web-api/browser/api-types.ts';
import { counted, durationText, momentText, numberText, shortly } from '../parts/format.ts';
import { useNode } from '../parts/node-data.ts';
import { pageHead } from '../parts/page-parts.ts';
import { badge, card, checkable, div, labelled, loading, pageLink, para, small, tag } from '../parts/tags.ts';
import { drawTotals, ResultDifferences, wideTable } from './compare-results.ts';
import { amountText, runPlace, titleOf, useRuns } from './run-parts.ts';

type Scores = BatchScores & { readonly rowCount: number };

const textOf = (value: unknown) =>
  shortly(typeof value === 'string' ? value : JSON.stringify(value ?? ''), 300);

export function ComparePage({ now, query }: { readonly now: ShownNow; readonly query: URLSearchParams }) {
  const chosen = query.get('runs')?.split(',') ?? [];
  const { value: runs = [] } = useRuns(now);
  const { value: first } = useNode<BatchInput>(chosen[0] && `page/${runPlace(chosen[0])}/inputs/1`, {
    pace: 'stream',
  });
  const isReady = chosen.length > 0 && (query.has('expect') || query.has('verdicts'));
  const { value: scores, error } = useNode<Scores>(isReady ? `page/scores?${query}` : undefined, {
    pace: 'stream',
  });

  function choose(name: string, value: string): void {
    const next = new URLSearchParams(query);
    if (value === '') next.delete(name);
    else next.set(name, value);
    location.replace(`#/compare?${next}`);
  }
  // A field reports a change only when it is left. With `value`, each redraw would erase what was typed until then.
  const bind = (name: string, property: 'value' | 'defaultValue' = 'defaultValue') => ({
    [property]: query.get(name) ?? '',
    onChange: ({ target }: Event) => choose(name, (target as HTMLInputElement).value),
  });

  const boxes = runs
    .filter(({ kind, endedAt }) => kind === 'batch' && endedAt !== undefined)
    .map((run) => {
      const others = chosen.filter((id) => id !== run.id);
      const checked = chosen.includes(run.id);
      const onChange = () => choose('runs', (checked ? others : [...others, run.id]).join());
      const hasTwin = runs.some((other) => other !== run && titleOf(other) === titleOf(run));
      return checkable(hasTwin ? `${titleOf(run)}, ${momentText(run.startedAt)}` : titleOf(run), {
        type: 'checkbox',
        checked,
        onChange,
      });
    });
  const batches = chosen.flatMap((id) => runs.find((run) => run.id === id) ?? []);
  const columns = ['', ...Object.keys(first?.kept ?? {})].map((value) => tag('option')({ value }, value));

  return [
    pageHead('Compare batches', { parent: ['runs', 'Runs'] }),
    card(
      'Batches',
      para(
        'quiet',
        'The others are compared with the batch that you choose first. To score a batch, start it with --keep and the column that has the right answers.',
      ),
      div('row', boxes),
      div(
        'row fields',
        tag('label')(
          'grow',
          small('Column with the right answers'),
          tag('select')(bind('expect', 'value'), columns),
        ),
        labelled('Field of the output (optional)', bind('field')),
        labelled('Column with each row’s id (optional)', bind('by')),
        labelled('Batch with a judge’s verdicts (optional)', bind('verdicts')),
      ),
    ),
    batches.length > 0 && drawTotals(batches),
    !isReady &&
      columns.length > 1 &&
      para('notice', 'To see which batch is more often right, choose the column with the right answers.'),
    isReady && (scores && !error ? drawScores(scores) : loading(error)),
    !isReady &&
      batches.slice(1).map((second) => h(ResultDifferences, { key: second.id, first: batches[0]!, second })),
  ];
}

function drawScores(scores: Scores) {
  const { batches, rows, rowCount } = scores;
  const figures = batches.map((batch) => [
    pageLink(runPlace(batch.id), batch.name),
    numberText(batch.count),
    describeAccuracy(batch),
    describeDifference(batch),
    numberText(batch.failedCount),
    durationText(batch.medianMs),
    amountText(batch.bill),
  ]);
  const cases = rows.map(({ input, expected, results }) => [
    textOf(input),
    textOf(expected),
    ...results.map(
      (result) =>
        result && [
          badge(result.score === 1 ? 'good' : 'fault', describeCaseScore(result.score)),
          ' ',
          textOf(result.output ?? result.error),
        ],
    ),
  ]);

  return [
    card(
      'Accuracy',
      wideTable(
        [
          'Batch',
          'Cases',
          'Right (95 % interval)',
          `Difference from ${batches[0]!.name}`,
          'Failed',
          'Median time, with waits',
          'Cost of all results',
        ],
        figures,
      ),
      explainScores(scores).map((text) => para('quiet', shortly(text, 500))),
    ),
    card(
      `${counted(rowCount, 'case')} with ${batches.length > 1 ? 'different scores' : 'a wrong result'}`,
      rowCount > 0 && wideTable(['Input', 'Expected', ...batches.map(({ name }) => name)], cases),
      rowCount > rows.length &&
        para('quiet', `These are the first ${rows.length}. "ampmesh run show --full" lists all.`),
    ),
  ];
}
