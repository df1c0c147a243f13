/** What a requester sends to one bidder, and how it reads the replies. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { type CallRequest, failureOf } from '../../../../client/calls/index.ts';
import { Bidders } from '../../../../client/define/auction/bidders.ts';
import { choosePause } from '../../../../client/define/auction/mail-link.ts';
import type { SkillReplica } from '../../../../client/define/calling/directory.ts';
import { bidGuarantees } from '../../../../protocol/auction/index.ts';
import type { CallErrorKind } from '../../../../protocol/calls/index.ts';
import { fieldsOf } from '../../../../protocol/fields-of.ts';
import { free, held, queued } from '../rules/inputs.ts';
import { createAuction, openPart, pass, useVirtualTime, worker } from './fake-auction.ts';

useVirtualTime();

const terms = { confidence: 0.9 };
const part = openPart('p');
const shown = ['p', 'q'].map((key) => openPart(key, { bidsSeeInput: true }));
const { signal } = new AbortController();
const order = {
  type: 'take-ticket',
  ticket: 3,
  bidder: 'a',
  lot: 'saw',
  terms,
  bidAgeMs: 50,
  share: 0.5,
  holdMs: 900,
} as const;
const failure = (kind: CallErrorKind) => failureOf('a', 'saw', { kind, message: 'no' });

function open(more: Partial<SkillReplica> = {}, isCheap = true) {
  const call = vi.fn<(request: CallRequest) => Promise<unknown>>();
  call.mockResolvedValue({ bids: [terms, null], isCheap, pool: '', capacity: free });
  const fake = createAuction({ calls: { call } });
  const isWanted = vi.fn(() => true);
  const bidders = new Bidders(fake.auction, isWanted);

  const ask = (parts = [part]) =>
    bidders.ask(worker('a', { guarantees: Object.values(bidGuarantees), ...more }), parts);
  const listStates = () => fake.inputs.flatMap((input) => (input.type === 'request' ? input.state : []));
  const listBids = () => fake.inputs.filter(({ type }) => type === 'bid');
  return { ...fake, call, bidders, isWanted, ask, listStates, listBids };
}

test.each([
  [{}, [['plank p', 'plank q']], ['p']],
  [{ isRestricted: true }, [[], ['plank p', 'plank q']], ['p']],
  [{ guarantees: [bidGuarantees.calls] }, [undefined], ['p', 'q']],
])('a bidder with %j is asked once with the inputs %j, and bids for %j', async (more, inputs, lots) => {
  const { ask, call, listBids } = open(more);
  await ask(shown);
  await ask(shown);
  expect(call.mock.calls.map(([{ value }]) => fieldsOf(value).inputs)).toEqual(inputs);
  expect(listBids()).toMatchObject(lots.map((lot) => ({ lot })));
});

test.each([
  [true, {}, true],
  [true, { readsText: true }, false],
  [true, { readsText: true, isIdempotent: true }, true],
  [false, { readsText: true, isIdempotent: true }, false],
])('a part with readOnly %s at a bidder with %j may repeat: %s', async (readOnly, more, mayRepeat) => {
  const { ask, listBids } = open(more);
  await ask([openPart('p', { readOnly })]);
  expect(listBids()).toMatchObject([{ mayRepeat }]);
});

test.each(['offline', 'stopping', 'congested', 'overloaded', 'unknown', 'cancelled', 'deadline'] as const)(
  'after the error %s, a bidder is asked again once a part waits',
  async (kind) => {
    const { ask, call, isWanted, listStates } = open();
    call.mockRejectedValueOnce(failure(kind));
    isWanted.mockReturnValue(false);
    void ask();
    await pass(1_000);
    expect(listStates()).toEqual(['asked', 'unreachable']);

    isWanted.mockReturnValue(true);
    await pass(400);
    expect(listStates()).toEqual(['asked', 'unreachable', 'answered']);
  },
);

test('a refusal is final, and its reason is kept', async () => {
  const { ask, call, auction, listStates } = open();
  call.mockRejectedValueOnce(failure('denied'));
  void ask();
  await pass(1_000);
  expect(listStates()).toEqual(['asked', 'answered']);
  expect(auction.refusals.get('a')).toBe('no');
});

test('a pause cancels open requests, which are repeated when the bidding resumes', async () => {
  const { ask, call, bidders, listBids } = open();
  call.mockRejectedValueOnce(new Error('aborted'));
  void ask();
  bidders.pause();
  await pass(1_000);
  expect(call.mock.calls.map(([request]) => request.signal?.aborted)).toEqual([true]);

  bidders.resume();
  await pass(400);
  expect(listBids()).toHaveLength(1);
});

test('the pause before the next request doubles from 250 ms to 2 s', () => {
  const random = vi.spyOn(Math, 'random').mockReturnValue(0.5);
  onTestFinished(() => random.mockRestore());
  expect([0, 1, 2, 3, 4].map(choosePause)).toEqual([250, 500, 1_000, 2_000, 2_000]);
});

test.each([
  ['a cheap bid that saw the input', true, shown[0]!, { bidAgeMs: 50, inputs: ['plank p'] }],
  ['a costly bid that did not', false, part, { bidAgeMs: undefined, inputs: undefined }],
])('the ticket for %s carries only what its renewal may use', async (_, isCheap, own, expected) => {
  const { ask, call, bidders, inputs, auction } = open({}, isCheap);
  await ask([own]);
  call.mockImplementation(async ({ onItem }) => {
    await onItem!({ waitMs: 700 });
    await onItem!({ terms: { confidence: 0.4 } });
    return {};
  });

  expect(await bidders.takeTicket(order, own, signal)).toBe('expired');
  expect(call.mock.lastCall![0].value).toMatchObject({ ticket: '3', share: 0.5, holdMs: 900, ...expected });
  expect(inputs.slice(-2)).toEqual([queued(3, 700), held(3, 0.4)]);
  expect(auction.refusals.size).toBe(0);
});

test.each([
  ['refusal', 'refused', 'no'],
  ['denied', 'refused', 'no'],
  ['offline', 'interrupted', 'no'],
  ['deadline', 'interrupted', undefined],
] as const)('a ticket that ends with %s counts as %s', async (kind, end, reason) => {
  const { ask, call, bidders, auction } = open();
  await ask();
  if (kind === 'refusal') call.mockResolvedValue({ refusal: 'no' });
  else call.mockRejectedValue(failure(kind));
  expect([await bidders.takeTicket(order, part, signal), auction.refusals.get('a')]).toEqual([end, reason]);
});

test.each([
  [0, 60_000],
  [1, 300_000],
])('after %i ms of thought, a ticket may wait %i ms', async (extraMs, timeoutMs) => {
  const { ask, call, bidders, account } = open();
  await ask();
  account.extraMs = extraMs;
  await bidders.takeTicket(order, part, signal);
  expect(call.mock.calls.map(([request]) => request.timeoutMs)).toEqual([300_000, timeoutMs]);
});

test.each([
  [5_000, 5_600, 0],
  [undefined, 290_000, 240_000],
])(
  'after 10 s, a part with the promise %s gets %i ms, of which %i are for thinking',
  async (promisedMs, timeoutMs, overtimeMs) => {
    const { ask, call, bidders } = open();
    await ask();
    await pass(10_000);
    await bidders
      .linkTo('a', part)
      .runPart({ part, ticket: '3', fencing: 2, promisedMs, awayMs: 800, signal });

    const [request] = call.mock.lastCall!;
    expect(request).toMatchObject({
      timeoutMs,
      offlineMsMax: 800,
      terms: { tracestate: 'a=b' },
      checked: true,
      part: { overtimeMs, award: { ticket: '3', fencing: 2 } },
    });
    expect(request.signal).toBe(signal);
    expect(request.isIdempotent).toBeFalsy();
  },
);

test('an agent without skills bids 0.6 unasked', async () => {
  const { ask, call, listBids } = open({ takesOnlyTasks: true });
  await ask();
  expect(listBids()).toMatchObject([{ terms: { confidence: 0.6 } }]);
  expect(call).not.toHaveBeenCalled();
});
