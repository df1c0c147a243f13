/** The running inputs of a batch, the slowest first. */
import type { ShownNow } from '../../../server/web-api/browser/api-types.ts';
import type { BatchDetail, RunningRow } from '../../../server/web-api/browser/run-types.ts';
import { durationText, numberText } from '../parts/format.ts';
import { useNode } from '../parts/node-data.ts';
import { div, failure, loading, pageLink, para, rowsTable } from '../parts/tags.ts';
import { runPlace, stateBadge } from './run-parts.ts';

export function RunningInputs({ now, run }: { readonly now: ShownNow; readonly run: BatchDetail }) {
  const place = runPlace(run.id);
  const { value: inputs, error } = useNode<readonly RunningRow[]>(`page/${place}/running`);
  if (inputs === undefined) return loading(error);

  const { running } = run.batch.counts;
  const rows = inputs.map(({ number, input, startedAt }) => [
    pageLink(`${place}?input=${number}`, numberText(number)),
    stateBadge('running'),
    input,
    durationText(now.nowMs - startedAt),
  ]);

  return [
    failure(error),
    rows.length > 0 && div('inputs', rowsTable(['Number', 'State', 'Input', 'Running for'], rows)),
    running > rows.length && para('quiet', `These are the slowest ${rows.length} of ${numberText(running)}.`),
  ];
}
