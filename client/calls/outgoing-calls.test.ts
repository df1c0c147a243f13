import { expect, onTestFinished, test, vi } from 'vitest';
import type { CallFrame } from '../../protocol/calls/index.ts';
import { partial } from '../../test/harness/partial.ts';
import type { CallLink } from './link.ts';
import { openOutgoingCalls } from './outgoing-calls.ts';

test('a worker that was given up after a crash keeps its next call, however long that takes', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const sent: CallFrame[] = [];
  let state: 'offline' | 'alive' = 'offline';
  const route = { from: 'worker', to: 'caller' };
  function send(frame: CallFrame): boolean {
    if (frame.type === 'call_probe') {
      queueMicrotask(() => outgoing.receive({ type: 'call_status', ...route, state, ids: [] }));
    }
    return sent.push(frame) > 0;
  }
  const watch: CallLink['watch'] = () => () => undefined;
  const outgoing = openOutgoingCalls({ send, watch, isUp: () => true } as CallLink);
  const request = { skill: 'work', value: 1, timeoutMs: 60_000 };
  const init = { request, payload: {}, timeoutMs: 60_000, isIdempotent: true, hasAlternative: () => false };

  const first = outgoing.attempt('worker', init);
  await vi.advanceTimersByTimeAsync(10_000);
  expect(await first).toMatchObject({ error: { kind: 'unknown' } });
  expect(sent.at(-1)).toMatchObject({ type: 'call_cancel', reason: 'unknown' });

  state = 'alive';
  const second = outgoing.attempt('worker', init);
  await vi.advanceTimersByTimeAsync(10_000);
  const { id } = sent.findLast((frame) => frame.type === 'call')!;
  outgoing.receive({ type: 'call_reply', id, ...route, value: 2 });
  expect(await second).toMatchObject({ value: 2 });
});

test.each([
  [10, 4],
  [2_000, 7],
  [12_000, 31],
])('%i calls leave a silent worker for another replica within %i s', async (count, seconds) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const link = partial<CallLink>({ send: () => true, watch: () => () => undefined, isUp: () => true });
  const outgoing = openOutgoingCalls(link);
  const request = { skill: 'work', value: 1, timeoutMs: 60_000 };
  const init = { request, payload: {}, timeoutMs: 60_000, isIdempotent: true, hasAlternative: () => true };
  for (let at = 0; at < count; at++) void outgoing.attempt('worker', init);

  await vi.advanceTimersByTimeAsync(1_000 * (seconds - 1));
  expect(outgoing.viewOf('worker').sent.size).toBe(count);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(outgoing.viewOf('worker').sent.size).toBe(0);
});
