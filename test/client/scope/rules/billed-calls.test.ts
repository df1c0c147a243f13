/** The bill that `onUsage` gets for one call. */

import { expect, test } from 'vitest';
import type { CallRequest } from '../../../../client/calls/index.ts';
import { createBillStages } from '../../../../client/define/calling/bill-call.ts';
import { chainStages } from '../../../../client/define/calling/call-route.ts';
import type { CallOptions, CallOutput } from '../../../../client/define/keyed/call-by-key.ts';
import { AmpError } from '../../../../protocol/errors.ts';
import { nothingSpent, type Usage } from '../../../../protocol/models/thinking.ts';
import { useFakeTime } from '../../../harness/fake-time.ts';
import { openMemoryLedgers } from '../../../harness/memory-ledgers.ts';
import { partial } from '../../../harness/partial.ts';
import { linkAgents } from './linked-agents.ts';

useFakeTime();

const oneCall = { calls: 1, tokens: 10, cost: 2, unknown: [] };
const createError = (facts = {}) => new AmpError('AMP-1505', 'The call has failed.', facts);

/** Calls a worker that makes one LLM call, and then throws the error if there is one. */
async function callWorker(given: object, error?: AmpError, signal?: AbortSignal) {
  const { boss, think } = linkAgents();
  Object.assign(boss, { listAgents: async () => [] });
  const bills: Usage[] = [];
  const options = partial<CallOptions>({ ...given, onUsage: (usage: Usage) => bills.push(usage) });

  async function route({ terms }: CallRequest): Promise<CallOutput> {
    await think({ address: { ...terms!.account!, heir: undefined } });
    if (error) throw error;
    return partial<CallOutput>({ value: 'text' });
  }

  const request = partial<CallRequest>({ signal });
  const [end] = await Promise.allSettled([
    chainStages(Object.values(createBillStages(boss, options)), route)(request, options),
  ]);
  return { bills, end };
}

test('a result and an error both carry the bill, so that a durable run can record it', async () => {
  const succeeded = await callWorker({});
  expect(succeeded).toMatchObject({ bills: [oneCall], end: { value: { value: 'text', usage: oneCall } } });

  const failed = await callWorker({}, createError());
  expect(failed).toMatchObject({ bills: [oneCall], end: { reason: { facts: { usage: oneCall } } } });
});

test('the reason of a cancellation gets no bill, because other calls share it', async () => {
  const reason = createError();
  const { bills } = await callWorker({}, reason, AbortSignal.abort(reason));
  expect(bills).toEqual([oneCall]);
  expect(reason.facts).toEqual({});
});

test.each([
  [1, undefined, []],
  [2, undefined, ['boss']],
  [2, 'order', []],
])('in attempt %i, a call with the key %s lists %j as unknown', async (attempt, key, unknown) => {
  const journal = {
    init: {
      link: openMemoryLedgers(),
      task: { attempt },
      recorded: { texts: new Map(), retried: new Map() },
    },
    writer: { addInner: () => undefined, flush: () => undefined },
  };
  const within = { journal, step: { id: '01900000-0000-7000-8000-000000000000' } };
  expect((await callWorker({ key, within })).bills).toEqual([{ ...oneCall, unknown }]);
});

test.each<[string, () => Promise<object>, Usage]>([
  ['a result', async () => ({ usage: oneCall }), oneCall],
  ['an error', () => Promise.reject(createError({ usage: oneCall })), oneCall],
  ['a result without a bill', async () => ({}), { ...nothingSpent, unknown: ['boss'] }],
])('the replay of %s reports what is known of the spending', async (_outcome, replay, bill) => {
  const bills: Usage[] = [];
  const options = partial<CallOptions>({ onUsage: (usage: Usage) => bills.push(usage) });
  const { reportBill } = createBillStages(linkAgents().boss, options);
  await Promise.allSettled([
    reportBill(partial<CallRequest>({}), options, replay as () => Promise<CallOutput>),
  ]);
  expect(bills).toEqual([bill]);
});
