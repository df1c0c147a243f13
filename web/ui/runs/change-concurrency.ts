/** The dialog that lets a running batch run more or fewer inputs at once. */
import { h } from 'preact';
import type { BatchDetail } from '../../../server/web-api/browser/run-types.ts';
import { counted } from '../parts/format.ts';
import { doAct } from '../parts/node-calls.ts';
import { labelled, para } from '../parts/tags.ts';
import { ConfirmButton, numberIn } from '../parts/widgets.ts';

export type Direction = 'more' | 'fewer';

export function drawConcurrencyChange(run: BatchDetail, direction: Direction) {
  const { concurrency, window = concurrency, counts } = run.batch;
  const range =
    direction === 'more' ? { min: window + 1, max: run.concurrencyMax } : { min: 1, max: window - 1 };
  if (range.min > range.max) return undefined;

  const words = `Run ${direction} at once`;
  const onConfirm = (fields: FormData) =>
    doAct({ act: 'retry', run: run.id, budget: {}, concurrency: numberIn(fields, 'concurrency') });

  return h(
    ConfirmButton,
    { key: 'concurrency', words, question: `${words}?`, look: 'primary', onConfirm },
    para('', `It runs ${counted(window, 'input')} at once now. The change begins when those have ended.`),
    para(
      '',
      'More inputs than the model’s servers have slots only wait there. The page Models shows the slots.',
    ),
    counts.failed > 0 && para('', `It also runs ${counted(counts.failed, 'failed input')} again.`),
    labelled('Inputs at once', { name: 'concurrency', type: 'number', required: true, ...range }),
  );
}
