import { expect, test, vi } from 'vitest';
import { AmpError } from '../../protocol/errors.ts';
import { openChatJobs } from './open-jobs.ts';

test.each([
  ['AMP-1407', 1],
  ['AMP-1406', 2],
] as const)('a request that is repeated after %s makes %d jobs in all', async (code, count) => {
  const { attach } = openChatJobs();
  const run = vi.fn(() => Promise.reject(new AmpError(code, 'It failed.')));
  const listeners = { onText: vi.fn(), onTextReset: vi.fn(), onActivity: vi.fn() };
  const request = { key: 'a', isStream: false, closed: new AbortController().signal, listeners };
  for (let at = 0; at < 2; at++) await expect(attach(request, run)).rejects.toMatchObject({ code });
  expect(run).toHaveBeenCalledTimes(count);
});
