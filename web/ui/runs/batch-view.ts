/** A batch: its progress, its cost, its failures grouped by error, and its inputs page by page. */
import { h } from 'preact';
import type { BatchDetail, InputPage } from '../../../server/web-api/browser/run-types.ts';
import { saveAs } from '../parts/agent-files.ts';
import { counted, durationText, momentText, moneyText, numberText } from '../parts/format.ts';
import { callNode, doAct } from '../parts/node-calls.ts';
import { useNode } from '../parts/node-data.ts';
import { errorText, figure, linkTabs } from '../parts/page-parts.ts';
import {
  card,
  checkable,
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
  tonedCard,
  ul,
} from '../parts/tags.ts';
import { ActForm, ConfirmButton, numberIn } from '../parts/widgets.ts';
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

interface BatchProps {
  readonly run: BatchDetail;
  readonly query: URLSearchParams;
}

const budgetLabels = {
  cost: 'Total budget in dollars',
  tokens: 'Total budget in tokens',
  calls: 'Total budget in LLM calls',
};
const inputViews = { '': 'All', failed: 'Failed', done: 'Done', running: 'Running', waiting: 'Waiting' };

const countFailed = ({ batch: { counts } }: BatchDetail) => counts.failed + counts.unknown;

export function BatchView({ run, query }: BatchProps) {
  const { count, counts, bill, budget, forfeited, leftMs, perSecond, pause, shards } = run.batch;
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
    pause &&
      tonedCard(
        'warning',
        'This batch has paused',
        para('said', run.note.replace(/^.*?paused, because /s, 'It waits, because ')),
      ),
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
    (failedCount > 0 || bill) && div(failedCount > 0 && bill ? 'split' : '', drawErrors(run), drawBill(bill)),
    h(InputsCard, { run, query }),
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

function InputsCard({ run, query }: BatchProps) {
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
  const path = `page/${place}/inputs?after=${after}${state && `&state=${encodeURIComponent(state)}`}`;
  const runningPace = state === '' ? 'live' : 'usual';
  const pace = run.state !== 'running' ? 'stream' : runningPace;
  const { value, error } = useNode<InputPage>(isEmpty ? undefined : path, { pace });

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
    rows === undefined ? loading(error) : failure(error),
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
  async function download(format: string): Promise<void> {
    const response = await callNode(`page/${runPlace(run.id)}/results?format=${format}`);
    saveAs(`${titleOf(run)}.${format}`, await response.blob());
  }

  return [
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

function drawRetry(run: BatchDetail) {
  const { skill, count, bill, forfeited, budget, counts, pause, hasEffects } = run.batch;
  const kinds = (['cost', 'tokens', 'calls'] as const).filter((kind) => budget[kind] !== undefined);
  const heldCount = hasEffects === false ? 0 : counts.unknown;
  const openCount = countFailed(run) - heldCount + counts.waiting + counts.running;
  const isRestored = pause?.cause === 'restore';
  const onConfirm = (fields: FormData) =>
    doAct({
      act: 'retry',
      run: run.id,
      budget: Object.fromEntries(kinds.map((kind) => [kind, numberIn(fields, kind)])),
      concurrency: fields.get('concurrency') ? numberIn(fields, 'concurrency') : undefined,
      force: fields.has('force'),
    });
  /** Once the budget is spent: the total at the cost of the finished inputs, and a tenth more. */
  function suggest(kind: (typeof kinds)[number]): number {
    if (pause?.cause !== 'budget') return budget[kind]!;

    const total = (1.1 * (bill?.[kind] ?? 0) * count) / Math.max(1, counts.done) + (forfeited?.[kind] ?? 0);
    return Math.max(budget[kind]!, kind === 'cost' ? Number(total.toPrecision(3)) : Math.ceil(total));
  }
  const limits = kinds.map((kind) => `${kind}=${budget[kind]}`).join(', ');
  const words = counts.waiting > 0 ? 'Resume' : 'Retry the failures';

  return h(
    ConfirmButton,
    { key: 'retry', words, question: `${words}?`, look: 'primary', onConfirm },
    para('', `This calls the skill “${skill}” for the ${counted(openCount, 'input')} without a result.`),
    heldCount > 0 && para('', `It leaves ${counted(heldCount, 'input')} with an unknown outcome.`),
    (heldCount > 0 || isRestored) &&
      checkable('Also run the inputs that may have acted already', {
        name: 'force',
        type: 'checkbox',
        required: isRestored,
      }),
    pause?.cause === 'budget' &&
      para('', `Its budget (${limits}) is spent. The suggested total is an estimate for all inputs.`),
    kinds.map((kind) =>
      labelled(budgetLabels[kind], {
        name: kind,
        type: 'number',
        min: 0,
        step: kind === 'cost' ? 'any' : 1,
        required: true,
        defaultValue: suggest(kind),
      }),
    ),
    labelled('Inputs at once', { name: 'concurrency', type: 'number', min: 1, placeholder: 'As before' }),
  );
}
