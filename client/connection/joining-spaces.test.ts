import { expect, test, vi } from 'vitest';
import { holdRequests, whenJoined } from './joining-spaces.ts';

test.each([
  ['ada', { space: 'team' }, true],
  ['ada', { filter: { space: 'team' } }, true],
  ['ada', { space: 'commons' }, false],
  ['bo', { space: 'team' }, false],
])('while ada joins a space, the request of %s with %j waits: %s', async (agent, request, isHeld) => {
  const joined = Promise.withResolvers<void>();
  const send = vi.fn(async () => 'answer');
  holdRequests('ada', 'team', joined.promise);

  const answer = whenJoined(agent, request, send);
  const earlyCount = send.mock.calls.length;
  joined.resolve();

  expect(await answer).toBe('answer');
  expect(earlyCount).toBe(isHeld ? 0 : 1);
});

test('a failed join releases the waiting requests, and holds no later one', async () => {
  const send = vi.fn(async () => 'answer');
  holdRequests('ada', 'team', Promise.reject(new Error('the space is closed')));
  expect(await whenJoined('ada', { space: 'team' }, send)).toBe('answer');

  void whenJoined('ada', { space: 'team' }, send);
  expect(send).toHaveBeenCalledTimes(2);
});
