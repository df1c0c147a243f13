/** The dialog that continues a batch, with another budget or concurrency. */
import { h } from 'preact';
import type { BatchDetail } from '../../../server/web-api/browser/run-types.ts';
import { counted } from '../parts/format.ts';
import { doAct } from '../parts/node-calls.ts';
import { checkable, labelled, para } from '../parts/tags.ts';
import { ConfirmButton, numberIn } from '../parts/widgets.ts';

const budgetLabels = {
  cost: 'Total budget in dollars',
  tokens: 'Total budget in tokens',
  calls: 'Total budget in LLM calls',
};

export const countFailed = ({ batch: { counts } }: BatchDetail) => counts.failed + counts.unknown;

export function drawRetry(run: BatchDetail, action?: string) {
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
  const words = action ?? (counts.waiting > 0 ? 'Resume' : 'Retry the failures');

  return h(
    ConfirmButton,
    { key: 'retry', words, question: `${words}?`, look: 'primary', onConfirm },
    para('', `This calls the skill “${skill}” for the ${counted(openCount, 'input')} without a result.`),
    run.state === 'running' &&
      counts.failed > 0 &&
      para('', `They include ${counted(counts.failed, 'failed input')}.`),
    run.state === 'running' && para('', 'The change begins when the running inputs have ended.'),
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
    labelled('Inputs at once', {
      name: 'concurrency',
      type: 'number',
      min: 1,
      max: run.concurrencyMax,
      placeholder: run.batch.window ? `${run.batch.window} now` : 'As before',
    }),
  );
}
