import { expect, test, vi } from 'vitest';
import type { CallFrame } from '../../protocol/calls/index.ts';
import { observe, pass, useFakeTime } from '../../test/harness/fake-time.ts';
import type { CallLink } from './link.ts';
import { openOutgoingCalls } from './outgoing-calls.ts';

useFakeTime();

const route = { from: 'worker', to: 'caller' };

/** Sends a call, and cancels it. `frames` has what is sent after that. */
function cancelCall() {
  const frames: CallFrame[] = [];
  const node = { isUp: true };
  const send = (frame: CallFrame) => node.isUp && frames.push(frame) > 0;
  const outgoing = openOutgoingCalls({ send, isUp: () => node.isUp } as CallLink);

  const stop = new AbortController();
  const request = { skill: 'work', value: 1, timeoutMs: 600_000, signal: stop.signal };
  const init = { request, payload: {}, timeoutMs: 600_000, isIdempotent: true, hasAlternative: () => false };
  observe(outgoing.attempt('worker', init));
  stop.abort();

  const { id } = frames.splice(0)[0] as { id: string };
  const answer = (state: 'alive' | 'offline') =>
    outgoing.receive({ type: 'call_status', ...route, state, ids: [] });
  return { outgoing, node, frames, id, answer };
}

test('a cancellation that a reply confirms costs no further frame', async () => {
  const { outgoing, frames, id } = cancelCall();
  outgoing.receive({ type: 'call_reply', ...route, id, error: { kind: 'cancelled', message: '' } });
  await pass(500);
  expect([frames, vi.getTimerCount()]).toEqual([[], 0]);
});

test('a lost cancellation is repeated once, when both agents are back', async () => {
  const { node, frames, id, answer } = cancelCall();
  node.isUp = false;
  await pass(60_000);
  node.isUp = true;

  for (const state of ['offline', 'alive', 'alive'] as const) {
    await pass(1_000);
    answer(state);
  }
  expect(frames).toMatchObject([{ type: 'call_probe' }, { type: 'call_probe' }, { type: 'call_cancel', id }]);
});

test('a worker that stays silent is probed for 30 s', async () => {
  const { frames } = cancelCall();
  await pass(31_000);
  expect([frames.length, vi.getTimerCount()]).toEqual([30, 0]);
});
