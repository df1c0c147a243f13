/** The socket between a thin agent's library and its session, and the limit on malformed frames. */

import { AsyncLocalStorage } from 'node:async_hooks';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { countBadMessages } from '../../../node/gateway/bad-messages.ts';
import { openSocketPair } from '../../../node/gateway/thin/socket-pair.ts';

function openPair() {
  const init = {
    url: '',
    backlogBytes: () => 100,
    onPause: vi.fn(),
    onRefused: vi.fn(),
    onError: vi.fn(),
    mayDeliver: vi.fn(() => true),
    isFrozen: vi.fn(() => false),
  };
  const pair = openSocketPair(init);
  const atSession: unknown[] = [];
  const atLibrary: unknown[] = [];

  pair.session.on('message', (data) => atSession.push(String(data)));
  pair.session.on('close', (code) => atSession.push(code));
  pair.library.addEventListener('message', ({ data }) => atLibrary.push(data));
  pair.library.addEventListener('close', () => atLibrary.push('closed'));
  return { ...init, ...pair, atSession, atLibrary };
}

test.for([
  [1000, 1000],
  [undefined, 1006],
] as const)(
  'after a close with %s, the session gets the earlier messages and then %i',
  async ([given, code]) => {
    const { library, atSession } = openPair();
    library.send('early');
    library.close(given);
    library.send('late');
    library.close(4000);

    await nextTurn();
    expect(atSession).toEqual(['early', code]);
    expect(library.readyState).toBe(WebSocket.CLOSED);
  },
);

test('a refusal goes once to the real socket, with the session’s last message', async () => {
  const { session, onRefused, atLibrary } = openPair();
  session.send('mail');
  session.send('error');
  session.close(1008, 'AMP-1203');
  session.terminate();

  await nextTurn();
  expect(onRefused.mock.calls).toEqual([[1008, 'AMP-1203', 'error']]);
  expect(atLibrary).toEqual(['closed']);
});

test('the send buffer counts the real socket and the undelivered messages', async () => {
  const { session } = openPair();
  session.send('abc');
  session.send('de');

  expect(session.bufferedAmount).toBe(105);
  await nextTurn();
  expect(session.bufferedAmount).toBe(100);
});

test('a throttled session pauses the real socket', () => {
  const { session, onPause } = openPair();
  session.pause();
  expect(session.isPaused).toBe(true);

  session.resume();
  expect(onPause.mock.calls).toEqual([[true], [false]]);
});

test('an exception in the library is reported, and does not reach the node', async () => {
  const { session, library, onError } = openPair();
  library.addEventListener('message', () => {
    throw new RangeError('planted');
  });
  session.send('mail');

  await nextTurn();
  expect(onError).toHaveBeenCalledWith(expect.any(RangeError));
});

test('the session does not run in the scope of the handler that has sent a message', async () => {
  const { session, library } = openPair();
  const scope = new AsyncLocalStorage<string>();
  onTestFinished(() => scope.disable());
  const seen = new Promise((resolve) => session.on('message', () => resolve(scope.getStore())));

  scope.run('handler', () => library.send('mail'));
  expect(await seen).toBeUndefined();
});

test.for([
  [9_999, ['AMP-1203']],
  [10_000, []],
] as const)('the 51st malformed frame, %i ms after the first, causes %j', ([laterMs, expected]) => {
  const now = vi.spyOn(performance, 'now').mockReturnValue(50_000);
  onTestFinished(() => now.mockRestore());
  const codes: string[] = [];
  const countBad = countBadMessages(({ code }) => codes.push(code));

  for (let count = 0; count < 50; count++) countBad();
  now.mockReturnValue(50_000 + laterMs);
  countBad();
  expect(codes).toEqual(expected);
});

test('while the agent is frozen, its library gets only pongs, and later the rest in order', async () => {
  const { session, mayDeliver, release, atLibrary } = openPair();
  const pong = JSON.stringify({ type: 'pong', nonce: 'n' });
  mayDeliver.mockReturnValue(false);
  for (const text of ['first', pong, 'second']) session.send(text);
  await nextTurn();
  expect(atLibrary).toEqual([pong]);

  mayDeliver.mockReturnValue(true);
  release();
  await nextTurn();
  expect(atLibrary).toEqual([pong, 'first', 'second']);
});

test('while the agent is frozen in its work, its library sends only pings, and later the rest in order', async () => {
  const { library, isFrozen, release, atSession } = openPair();
  const ping = JSON.stringify({ type: 'ping', nonce: 'n' });
  isFrozen.mockReturnValue(true);
  for (const text of ['renew', ping, 'claim']) library.send(text);
  await nextTurn();
  expect(atSession).toEqual([ping]);

  isFrozen.mockReturnValue(false);
  release();
  await nextTurn();
  expect(atSession).toEqual([ping, 'renew', 'claim']);
});
