/** The node's calls to a thin agent, without a node. */

import { setImmediate as settle } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { openScope, runInScope, type ScopeTerms } from '../../../client/define/handlers/handler-scope.ts';
import { AgentCalls, type HandlerCall, writeFrame } from '../../../client/thin/agent-calls.ts';
import { ByteBudget } from '../../../client/thin/byte-budget.ts';
import { didOfUser } from '../../../protocol/calls/index.ts';
import type { Frame } from './thin-client.ts';

const mebibyte = 2 ** 20;
const reason = new Error('The requester has left.');

function openCalls() {
  const frames: Frame[] = [];
  const calls = new AgentCalls((text) => frames.push(JSON.parse(text)));

  async function begin(head: HandlerCall, terms: Partial<ScopeTerms> = {}) {
    const cancelled = new AbortController();
    const scope = openScope({ signal: cancelled.signal, traceparent: undefined, ...terms });
    const at = frames.length;
    const outcome = runInScope(scope, () => calls.call(head)).catch((error) => ({ error }));
    await settle();

    const frame = frames[at]!;
    function reply(fields: Frame = {}): Promise<unknown> {
      calls.find(frame.id)!.reply.resolve(fields);
      return outcome;
    }
    return { frame, outcome, reply, cancel: () => cancelled.abort(reason) };
  }

  return { calls, frames, begin };
}

test.each([
  [{ deadlineAt: 9_000.25 }, 9_000],
  [{ wantedUntil: 5_000 }, 5_000],
  [{ wantedUntil: 5_000, deadlineAt: 9_000 }, 5_000],
  [{ deadlineAt: Infinity }, undefined],
  [{}, undefined],
])('a call in the scope %o names its requester, and the deadline %s', async (terms, deadlineAt) => {
  const { frame } = await openCalls().begin({ method: 'onBid' }, { from: 'ann', ...terms });

  expect(frame).toEqual({ type: 'call', id: expect.any(String), method: 'onBid', from: 'ann', deadlineAt });
});

test('only unanswered calls count as open', async () => {
  const { calls, begin } = openCalls();
  const first = await begin({ method: 'onTopic', value: 'rain' });
  const second = await begin({ method: 'skill' });
  const lengthOf = ({ frame }: typeof first) => JSON.stringify(frame).length;
  expect(calls.openChars).toBe(lengthOf(first) + lengthOf(second));

  await first.reply();
  expect(calls.openChars).toBe(lengthOf(second));
  expect(calls.find(first.frame.id)).toBeUndefined();

  await second.reply({ error: { message: 'No.' } });
  expect(calls.openChars).toBe(0);
});

test.each([
  [null, undefined],
  [0, 0],
  [false, false],
  ['', ''],
])('the reply %j is the result %j', async (value, result) => {
  const { reply } = await openCalls().begin({ method: 'onBid' });
  expect(await reply({ value })).toBe(result);
});

test.each([
  [undefined, false],
  [{ id: 'a1', requester: didOfUser('boss') }, true],
])('a handler with the account %j has a bill: %s', async (account, hasBill) => {
  const { calls, begin } = openCalls();
  await begin({ method: 'onStart' });
  await begin({ method: 'skill' }, { terms: { account } });

  expect(calls.hasBilledWork).toBe(hasBill);
});

test.each([
  [{ value: 'done' }, 'done'],
  [{ error: { message: 'Stopped.' } }, { error: reason }],
])('a cancelled handler runs until its reply %j', async (fields, outcome) => {
  const { frames, begin } = openCalls();
  const { frame, cancel, reply } = await begin({ method: 'skill' });
  cancel();
  await settle();

  expect(frames.at(-1)).toEqual({ type: 'call_cancel', id: frame.id });
  expect(await reply(fields)).toEqual(outcome);
});

test('a cancellation before the call or after the reply sends nothing', async () => {
  const { frames, begin } = openCalls();
  const early = await begin({ method: 'skill' }, { signal: AbortSignal.abort(reason) });
  const late = await begin({ method: 'skill' });
  await late.reply();
  late.cancel();

  expect(frames).toEqual([late.frame]);
  expect(await early.outcome).toEqual({ error: reason });
});

test('the running and the later handlers of an agent that is gone fail', async () => {
  const { calls, frames, begin } = openCalls();
  const running = await begin({ method: 'skill' });
  calls.close(reason);
  const later = await begin({ method: 'onStop' });

  expect(frames).toHaveLength(1);
  expect(await running.outcome).toEqual({ error: reason });
  expect(await later.outcome).toEqual({ error: reason });
});

test('beyond 16 MiB of unanswered calls, only skills are called until a reply makes room', async () => {
  const { frames, begin } = openCalls();
  const large = { method: 'onTopic', value: 'x'.repeat(1_000_000) } as const;
  const open = await Array.fromAsync({ length: 17 }, () => begin(large));
  expect(frames).toHaveLength(16);
  expect(await open[16]!.outcome).toMatchObject({ error: { code: 'AMP-1431' } });

  await begin({ ...large, method: 'skill' });
  await open[0]!.reply();
  await begin(large);
  expect(frames).toHaveLength(18);
});

test('each held value counts 2 KiB more, until it is released', () => {
  const budget = new ByteBudget();
  const largest = 16 * mebibyte - 2_048;
  const release = budget.reserve(largest)!;
  expect(budget.reserve(0)).toBeUndefined();

  release();
  expect(budget.reserve(largest + 1)).toBeUndefined();
  expect(budget.reserve(largest)).toBeDefined();
});

test('a frame of the node has at most 1 MiB, counted in bytes', async () => {
  const text = 'x'.repeat(mebibyte - '{"a":"x"}'.length);

  expect((await writeFrame({ a: `${text}x` })).length).toBe(mebibyte);
  await expect(writeFrame({ a: `${text}é` })).rejects.toMatchObject({ code: 'AMP-1002' });
});
