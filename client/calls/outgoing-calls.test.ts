import { expect, onTestFinished, test, vi } from 'vitest';
import type { CallFrame } from '../../protocol/calls/index.ts';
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
