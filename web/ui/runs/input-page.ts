/** One input of a batch: its value, its result, the steps of its durable call, and its bill. */
import { h } from 'preact';
import type { BatchInput } from '../../../apps/runs/index.ts';
import type { ShownNow } from '../../../server/web-api/browser/api-types.ts';
import type { BatchDetail, CallDetail } from '../../../server/web-api/browser/run-types.ts';
import { durationText } from '../parts/format.ts';
import { useNode } from '../parts/node-data.ts';
import { errorText, pageHead, valueBlock } from '../parts/page-parts.ts';
import { card, div, failure, loading, para, span } from '../parts/tags.ts';
import { amountText, drawBill, runPlace, stateBadge, titleOf } from './run-parts.ts';
import { CallSteps, drawTrace } from './run-steps.ts';

interface InputProps {
  readonly now: ShownNow;
  readonly run: BatchDetail;
  readonly number: string;
}

export function InputPage({ now, run, number }: InputProps) {
  const place = runPlace(run.id);
  const { value, error } = useNode<BatchInput>(`page/${place}/inputs/${encodeURIComponent(number)}`);
  const call = useNode<CallDetail>(value?.call && `page/${runPlace(value.call)}`);
  const parent = [place, titleOf(run)] as const;
  if (value === undefined) return [pageHead(`Input ${number}`, { parent }), loading(error)];

  const { state, key, tries, ms, input, output, bill, traceId } = value;
  const facts = [
    key && `key ${key}`,
    tries > 1 && `${tries} tries`,
    ms !== undefined && durationText(ms),
    amountText(bill),
  ];
  return [
    pageHead(`Input ${number}`, {
      parent,
      facts: [stateBadge(state), span('', facts.filter(Boolean).join(' · '))],
    }),
    failure(error),
    div(
      'split even',
      card('Input', valueBlock('Input', input)),
      value.error !== undefined && card('Error', errorText(value.error)),
      output !== undefined && card('Output', valueBlock('Output', output)),
    ),
    call.value && h(CallSteps, { now, run: { ...call.value, traceId: undefined } }),
    call.error && para('quiet', `Its steps are not shown. ${call.error}`),
    drawBill(bill),
    drawTrace(traceId),
  ];
}
