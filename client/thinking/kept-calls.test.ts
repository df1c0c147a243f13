import { expect, onTestFinished, test, vi } from 'vitest';
import { type KeptRequest, keptSkill, syncReplyForm } from '../../protocol/calls/index.ts';
import { partial } from '../../test/harness/partial.ts';
import type { IncomingCall } from '../calls/index.ts';
import type { Agent } from '../connection/index.ts';
import { KeptCalls } from './kept-calls.ts';

/** Eight of these fill the memory of one batch. */
const output = 'x'.repeat(8 * 2 ** 20);

function openWorker(handle = (): unknown => output) {
  const handlers = new Map<string, (call: object) => Promise<unknown>>();
  const agent = {
    did: 'worker',
    calls: { instance: 'one', serve: handlers.set.bind(handlers) },
    on: () => undefined,
  };
  const kept = KeptCalls.of(agent as unknown as Agent);

  function call(from: string, name: string): unknown {
    const incoming = partial<IncomingCall>({
      from: from as IncomingCall['from'],
      deadlineAt: Date.now() + 600_000,
      signal: new AbortController().signal,
      terms: { kept: { name, fencing: 1 } },
    });
    return kept.take(incoming, handle);
  }
  return { call, ask: (from: string, value: KeptRequest) => handlers.get(keptSkill)!({ from, value }) };
}

test('a worker whose memory is full keeps every outcome, and takes no input until a runner has stored one', async () => {
  const { call, ask } = openWorker();
  for (let number = 1; number <= 8; number++) await call('runner', String(number));

  await expect(call('runner', '9')).rejects.toMatchObject({ kind: 'overloaded' });
  await expect(call('other runner', '1')).resolves.toHaveProperty('report');
  const adopted = await ask('runner', { do: 'adopt', fencing: 1, name: '1', instance: 'one' });
  expect(adopted).toHaveProperty('output.length', output.length);

  await ask('runner', { do: 'sync', fencing: 1, end: [], release: ['1'] });
  await expect(call('runner', '9')).resolves.toHaveProperty('report');
});

test('long calls that have begun together report in several replies', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const { call, ask } = openWorker(() => new Promise(() => undefined));
  for (let number = 1; number <= 1_200; number++) void call('runner', String(number));
  vi.advanceTimersByTime(60_000);

  for (const count of [1_000, 200, 0]) {
    const reply = await ask('runner', { do: 'sync', fencing: 1, end: [], release: [] });
    expect(Object.keys(syncReplyForm.parse(reply).reports)).toHaveLength(count);
  }
});
