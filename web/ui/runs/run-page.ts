/** One run, with the actions that its state allows. */
import { h } from 'preact';
import { useEffect } from 'preact/hooks';
import type { Bill } from '../../../protocol/models/bill.ts';
import type { ShownNow } from '../../../server/web-api/browser/api-types.ts';
import type { RunDetail } from '../../../server/web-api/browser/run-types.ts';
import { durationText, momentText } from '../parts/format.ts';
import { doAct } from '../parts/node-calls.ts';
import { readAgain, useNode } from '../parts/node-data.ts';
import { errorText, pageHead, valueBlock } from '../parts/page-parts.ts';
import { badge, card, checkable, failure, loading, para, span } from '../parts/tags.ts';
import { ConfirmButton } from '../parts/widgets.ts';
import { BatchActions, BatchView } from './batch-view.ts';
import { InputPage } from './input-page.ts';
import { amountText, drawBill, isOpen, kindNames, runBadge, runPlace, titleOf } from './run-parts.ts';
import { CallSteps, WorkflowSteps } from './run-steps.ts';

interface RunProps {
  readonly now: ShownNow;
  readonly id: string;
  readonly query: URLSearchParams;
}

const cancelEffects = {
  batch: 'No further input starts. Its results are kept.',
  call: 'It stops, and its finished steps that have an undo are undone.',
  workflow: 'It stops, and its finished steps that have an undo are undone.',
  job: 'Its team stops.',
  schedule: 'It starts no further batch. Its batches stay.',
};

export function RunPage({ now, id, query }: RunProps) {
  const { value: run, error } = useNode<RunDetail>(`page/${runPlace(id)}`, {
    pace: (shown) => (shown && isOpen(shown) ? 'live' : 'usual'),
  });
  const hasOwnBill = run !== undefined && run.kind !== 'batch' && run.kind !== 'schedule';
  const usage = useNode<{ bill?: Bill }>(hasOwnBill ? `page/${runPlace(id)}?bill` : undefined);
  // The rows and the bill must not lag behind a new state.
  useEffect(
    () => run && (() => readAgain('action')),
    [run?.state, run?.endedAt, run?.state !== 'running' && run?.note],
  );
  if (run === undefined) return [pageHead('Run', { parent: ['runs', 'Runs'] }), loading(error)];

  const number = query.get('input');
  if (run.kind === 'batch' && number !== null) return h(InputPage, { key: number, now, run, number });

  const { kind, what, state, note, startedAt, endedAt, spent } = run;
  const denial = 'decisions' in run && run.decisions.find(({ isApproved }) => !isApproved);
  const retriedAt = run.kind === 'batch' ? run.batch.retriedAt : undefined;
  const facts = [
    kindNames[kind],
    titleOf(run) !== what && what,
    kind !== 'schedule' && `started ${momentText(startedAt)}${run.payer ? ` by ${run.payer}` : ''}`,
    retriedAt !== undefined && `retried or changed ${momentText(retriedAt)}`,
    endedAt !== undefined &&
      `${retriedAt ? 'then ' : ''}took ${durationText(endedAt - (retriedAt ?? startedAt))}`,
    kind !== 'batch' && amountText(spent),
  ];
  return [
    pageHead(titleOf(run), {
      parent: ['runs', 'Runs'],
      facts: [
        span(
          { class: 'row', role: 'status' },
          runBadge(run),
          kind === 'batch' && !isOpen(run) && span('unseen', ` ${note}`),
        ),
        denial && badge('warning', `Denied by ${denial.by}`),
        span('', facts.filter(Boolean).join(' · ')),
      ],
      tools: [run.kind === 'batch' ? h(BatchActions, { run }) : drawRetry(run), drawCancel(run)],
    }),
    failure(error),
    kind !== 'batch' && note !== state && (state === 'failed' ? errorText(note) : para('quiet', note)),
    run.kind === 'batch' && h(BatchView, { now, run, query }),
    run.kind === 'call' && h(CallSteps, { now, run }),
    run.kind === 'workflow' && h(WorkflowSteps, { run }),
    run.kind !== 'batch' && run.output !== undefined && card('Result', valueBlock('Result', run.output)),
    run.kind !== 'batch' &&
      run.outputProblem &&
      para('quiet', `Its result is not shown. ${run.outputProblem}`),
    drawBill(usage.value?.bill),
    usage.error && para('quiet', `Its bill cannot be read. ${usage.error}`),
  ];
}

function drawRetry(run: RunDetail) {
  const mayRetry = run.kind === 'call' ? run.mayRetry : run.state === 'failed' || run.state === 'cancelled';
  async function onConfirm(fields: FormData): Promise<void> {
    // A workflow continues under a new id.
    const { id = run.id } = await doAct({ act: 'retry', run: run.id, force: fields.has('force') });
    if (id !== run.id) location.assign(`#/${runPlace(id)}`);
  }

  return (
    mayRetry &&
    h(
      ConfirmButton,
      { key: 'retry', words: 'Retry', question: `Retry ${titleOf(run)}?`, onConfirm },
      para('', 'It runs again from the step that has failed.'),
      run.kind === 'workflow' &&
        checkable('Also repeat steps whose side effect may have happened', {
          name: 'force',
          type: 'checkbox',
        }),
    )
  );
}

function drawCancel(run: RunDetail) {
  const onConfirm = () => doAct({ act: 'cancel', run: run.id });
  return (
    run.endedAt === undefined &&
    h(
      ConfirmButton,
      { key: 'cancel', words: 'Cancel the run', question: `Cancel ${titleOf(run)}?`, onConfirm },
      para('', cancelEffects[run.kind]),
    )
  );
}
