/** A batch: its progress, its cost, its failures grouped by error, and its inputs page by page. */

import { h } from 'preact';
import type { ShownNow } from '../../../server/web-api/browser/api-types.ts';
import type { BatchDetail, InputPage } from '../../../server/web-api/browser/run-types.ts';
import { counted, durationText, momentText, moneyText, numberText } from '../parts/format.ts';
import { doAct, downloadFromNode } from '../parts/node-calls.ts';
import { useNode } from '../parts/node-data.ts';
import { errorText, figure, linkTabs } from '../parts/page-parts.ts';
import {
  card,
  div,
  failure,
  labelled,
  li,
  loading,
  pageLink,
  para,
  rowsTable,
  span,
  strong,
  ul,
} from '../parts/tags.ts';
import { ActForm, ConfirmButton, numberIn } from '../parts/widgets.ts';
import { drawPause, SpeedCard } from './batch-speed.ts';
import { countFailed, drawRetry } from './retry-batch.ts';
import {
  amountText,
  drawBill,
  drawProgress,
  findTightest,
  runPlace,
  shownInputStates,
  stateBadge,
  titleOf,
  toneOf,
} from './run-parts.ts';
import { RunningInputs } from './running-inputs.ts';

interface BatchProps {
  readonly now: ShownNow;
  readonly run: BatchDetail;
  readonly query: URLSearchParams;
}

const inputViews = { '': 'All', failed: 'Failed', done: 'Done', running: 'Running', waiting: 'Waiting' };

export function BatchView({ now, run, query }: BatchProps) {
  const { count, counts, bill, budget, forfeited, leftMs, perSecond, shards } = run.batch;
  const failedCount = countFailed(run);
  const tightest = findTightest(budget, bill);
  const keys = [...shownInputStates, 'waiting' as const].flatMap((state) =>
    counts[state] > 0 ? span(`key ${toneOf(state)}`, `${numberText(counts[state])} ${state}`) : [],
  );
  const rate =
    perSecond &&
    (perSecond < 1
      ? `${(60 * perSecond).toFixed(1)} inputs a minute`
      : `${perSecond.toFixed(1)} inputs a second`);

  return [
    drawPause(now, run),
    div(
      'tiles figures',
      figure(
        'Done',
        numberText(counts.done),
        `of ${counted(count, 'input')}${shards?.isRead === false ? ' read so far' : ''}`,
      ),
      figure(
        'Failed',
        numberText(failedCount),
        counts.unknown > 0 && `${numberText(counts.unknown)} with an unknown outcome`,
      ),
      run.endedAt === undefined
        ? figure('Time left', leftMs === undefined ? '–' : durationText(Math.max(1_000, leftMs)), rate)
        : figure('Ended', momentText(run.endedAt)),
      figure('Cost', amountText(bill) || moneyText(0), tightest ? `Budget: ${tightest.text}` : 'No budget'),
    ),
    card(
      'Progress',
      drawProgress(counts),
      div('keys', keys),
      shards && para('quiet', `The results are in the folder ${shards.folder} on ${shards.machine}.`),
      forfeited &&
        para(
          'quiet',
          `The budget also counts ${amountText(forfeited)}, which was reserved for running calls when the batch’s node stopped.`,
        ),
    ),
    h(SpeedCard, { now, run }),
    (failedCount > 0 || bill) && div(failedCount > 0 && bill ? 'split' : '', drawErrors(run), drawBill(bill)),
    h(InputsCard, { now, run, query }),
  ];
}

function drawErrors(run: BatchDetail) {
  const { errors } = run.batch;
  const otherCount = errors.reduce((left, { count }) => left - count, countFailed(run));
  const rows = errors.map(({ error, count, first }) =>
    li(
      '',
      div(
        'row',
        strong(counted(count, 'input')),
        pageLink(`${runPlace(run.id)}?input=${first}`, `Open input ${first}`),
      ),
      errorText(error),
    ),
  );
  return (
    countFailed(run) > 0 &&
    card(
      'Failures by error',
      ul('list', rows, otherCount > 0 && li('quiet', `${counted(otherCount, 'input')} with other errors`)),
    )
  );
}

function InputsCard({ now, run, query }: BatchProps) {
  // Of closed shards, the mesh has only the inputs that are not done.
  const views = Object.entries(inputViews).filter(
    ([name]) => !run.batch.shards || !['', 'done'].includes(name),
  );
  const state = query.get('state') ?? views[0]![0];
  const after = Number(query.get('after') ?? 0);
  const place = runPlace(run.id);
  // A filter scans all inputs. So it is skipped if none fits, and repeated only while they change.
  const counts: Readonly<Record<string, number>> = { ...run.batch.counts, failed: countFailed(run) };
  const isEmpty = counts[state] === 0;
  const showsRunning = state === 'running' && !isEmpty;
  const path = `page/${place}/inputs?after=${after}${state && `&state=${encodeURIComponent(state)}`}`;
  const runningPace = state === '' ? 'live' : 'usual';
  const pace = run.state !== 'running' ? 'stream' : runningPace;
  const { value, error } = useNode<InputPage>(isEmpty || showsRunning ? undefined : path, { pace });

  const rows = (isEmpty ? [] : value?.rows)?.map(({ number, state: own, input, result, ms, cost }) => [
    pageLink(`${place}?input=${number}`, numberText(number)),
    stateBadge(own),
    input,
    result,
    ms !== undefined && durationText(ms),
    cost !== undefined && moneyText(cost),
  ]);
  const pagePlace = (from: number) => `${place}?state=${encodeURIComponent(state)}&after=${from}`;
  const open = async (_: string, fields: FormData) =>
    location.assign(`#/${place}?input=${numberIn(fields, 'number')}`);

  return card(
    'Inputs',
    linkTabs(
      'Inputs to show',
      views.map(([name, words]) => [`${place}?state=${name}`, words, name === state]),
    ),
    showsRunning && h(RunningInputs, { now, run }),
    rows === undefined ? !showsRunning && loading(error) : failure(error),
    rows?.length === 0 && para('quiet', 'None.'),
    rows?.[0] && div('inputs', rowsTable(['Number', 'State', 'Input', 'Result', 'Time', 'Cost'], rows)),
    div(
      'row pager',
      div(
        'grow row',
        after > 0 && pageLink(pagePlace(0), '← First page'),
        value?.hasMore && pageLink(pagePlace(value.rows.at(-1)!.number), 'Next page →'),
      ),
      h(
        ActForm,
        { isQuiet: true, buttons: { open: 'Open' }, onSend: open },
        labelled('Input number', {
          name: 'number',
          type: 'number',
          min: 1,
          max: run.batch.count,
          required: true,
        }),
      ),
    ),
  );
}

export function BatchActions({ run }: { readonly run: BatchDetail }) {
  const download = (format: string) =>
    downloadFromNode(`page/${runPlace(run.id)}/results?format=${format}`, `${titleOf(run)}.${format}`);

  return [
    run.endedAt !== undefined &&
      !run.batch.shards &&
      pageLink(`compare?runs=${encodeURIComponent(run.id)}`, 'Compare'),
    !run.batch.shards &&
      h(ActForm, { isQuiet: true, buttons: { csv: 'Download CSV', jsonl: 'JSON Lines' }, onSend: download }),
    ['failed', 'paused', 'cancelled'].includes(run.state) && drawRetry(run),
    run.endedAt !== undefined && drawDelete(run),
  ];
}

function drawDelete(run: BatchDetail) {
  async function onConfirm(): Promise<void> {
    await doAct({ act: 'delete-run', run: run.id });
    location.assign('#/runs');
  }

  return h(
    ConfirmButton,
    { key: 'delete', words: 'Delete', question: `Delete ${titleOf(run)}?`, onConfirm },
    para('', 'Its inputs and results are deleted for good. Its command would then run every input again.'),
  );
}
