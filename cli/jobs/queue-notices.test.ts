import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { AmpError } from '../../protocol/errors.ts';
import { watchQueueRequests } from './queue-notices.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

const add = { type: 'queue', do: 'add' };
const poll = { type: 'queue', do: 'results', with: { waitMs: 10_000 } };
const noMajority = new AmpError('AMP-2001', 'Too few keepers answer.');

test.each([
  { name: 'unanswered requests print one line', message: add, afterMs: 6_000, lines: 1 },
  { name: 'prompt replies print nothing', message: add, afterMs: 100, lines: 0 },
  { name: 'long polls print nothing while they wait', message: poll, afterMs: 10_000, lines: 0 },
  { name: 'refused long polls print one line', message: poll, afterMs: 13_000, error: noMajority, lines: 1 },
  { name: 'a recovery prints nothing', message: { ...add, do: 'recover' }, afterMs: 11_000, lines: 0 },
  { name: '--json prints nothing', message: add, afterMs: 6_000, json: true, lines: 0 },
])('$name', async ({ message, afterMs, error, json = false, lines }) => {
  const stderr = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  const agent: Parameters<typeof watchQueueRequests>[0] = {
    askNode: () =>
      new Promise((resolve, reject) => setTimeout(() => (error ? reject(error) : resolve({})), afterMs)),
  };
  watchQueueRequests(agent, { json });
  const replies = Promise.all(
    [message, message].map((request) => agent.askNode(request).catch((cause) => cause)),
  );
  await vi.runAllTimersAsync();
  expect(await replies).toEqual([error ?? {}, error ?? {}]);
  expect(stderr).toHaveBeenCalledTimes(lines);
});
