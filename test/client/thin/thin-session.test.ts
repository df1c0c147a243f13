/** What a node does with the frames of a thin agent, before and after its library has loaded. */
import { EventEmitter } from 'node:events';
import { Writable } from 'node:stream';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { bufferedMaxBytes } from '../../../node/gateway/session.ts';
import { runThinSession } from '../../../node/gateway/thin/thin-session.ts';
import type { StartThinAgent } from '../../../protocol/connections/thin.ts';
import { partial } from '../../harness/partial.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const join = '{"type":"join","token":"right"}';
const joinTimeoutMs = 5_000;

function connect(handshakeToken?: string) {
  const errors: unknown[] = [];
  const socket = Object.assign(new EventEmitter(), {
    bufferedAmount: 0,
    send: (text: string) => errors.push(JSON.parse(text).code),
    close: vi.fn(),
    terminate: vi.fn(),
    ping: vi.fn(),
    pause: vi.fn(),
    resume: vi.fn(),
  });
  const agent = { receive: vi.fn((text: string) => text !== 'malformed'), openChars: 10 };
  const start = vi.fn<StartThinAgent>(() => agent);
  const load = vi.fn(async () => start);

  runThinSession(
    partial({
      socket,
      stream: new Writable(),
      request: { headers: {}, socket: {} },
      token: handshakeToken,
      guard: { accessOf: (token: string) => (token === 'right' ? {} : undefined) },
      peer: { events: { note: vi.fn() } },
      load,
    }),
    partial({ joinTimeoutMs, messagesPerSecondMax: 1_000, bytesPerSecondMax: 1e6, onJoined: vi.fn() }),
  );

  function receive(...frames: readonly (string | Buffer)[]): void {
    for (const frame of frames) socket.emit('message', Buffer.from(frame), typeof frame !== 'string');
  }
  return { socket, errors, agent, start, load, receive };
}

async function connectAndJoin() {
  const session = connect();
  session.receive(join);
  await vi.advanceTimersByTimeAsync(0);
  return session;
}

test.for([
  ['is binary', Buffer.from(join), 'AMP-1208'],
  ['is no join', '{"type":"call","token":"right"}', 'AMP-1201'],
  ['has no token', '{"type":"join"}', 'AMP-1202'],
  ['has a wrong token', '{"type":"join","token":"wrong"}', 'AMP-1202'],
] as const)('a first frame that %s ends the connection, and loads nothing', ([, frame, code]) => {
  const { socket, errors, load, receive } = connect();
  receive(frame, join);

  expect(errors).toEqual([code]);
  expect(socket.close).toHaveBeenCalledExactlyOnceWith(1008, code);
  expect(load).not.toHaveBeenCalled();
});

test('the token of the handshake takes precedence over that of the join', async () => {
  const { start, receive } = connect('right');
  receive('{"type":"join","token":"wrong"}');
  await vi.advanceTimersByTimeAsync(0);

  expect(start.mock.lastCall?.[1].node.token).toBe('right');
});

test('the deadline for a join closes only a connection without one', async () => {
  const silent = connect();
  const joined = await connectAndJoin();
  vi.advanceTimersByTime(joinTimeoutMs);

  expect(silent.socket.close).toHaveBeenCalledWith(1008, 'AMP-1204');
  expect(joined.socket.close).not.toHaveBeenCalled();
});

test('the frames that arrive while the library loads reach it in order', async () => {
  const { socket, agent, receive } = connect();
  receive(join, 'first', 'second');
  expect(socket.pause).toHaveBeenCalled();

  await vi.advanceTimersByTimeAsync(0);
  receive('third');
  expect(socket.resume).toHaveBeenCalled();
  expect(agent.receive.mock.calls.flat()).toEqual(['first', 'second', 'third']);
});

test('an agent that leaves while the library loads is not started', async () => {
  const { socket, start, receive } = connect();
  receive(join);
  socket.emit('close', 1000);
  await vi.advanceTimersByTimeAsync(0);

  expect(start).not.toHaveBeenCalled();
});

test('binary and malformed frames count together, and the 51st ends the connection', async () => {
  const { socket, receive } = await connectAndJoin();
  for (let round = 0; round < 25; round++) receive('malformed', Buffer.of(1), 'well-formed');
  expect(socket.close).not.toHaveBeenCalled();

  receive('malformed');
  expect(socket.close).toHaveBeenCalledWith(1008, 'AMP-1203');
});

test('an exception in the library closes the connection with 1011, and cuts it a second later', async () => {
  const { socket, agent, receive } = await connectAndJoin();
  agent.receive.mockImplementation(() => {
    throw new RangeError('A bug.');
  });
  receive('first');
  expect(socket.close.mock.lastCall?.[0]).toBe(1011);

  vi.advanceTimersByTime(1_000);
  expect(socket.terminate).toHaveBeenCalledOnce();
});

test.for([
  [30, undefined],
  [31, 1013],
] as const)(
  'open calls of 10 characters and %i excess bytes give the close code %s',
  async ([bytes, code]) => {
    const { socket, start } = await connectAndJoin();
    socket.bufferedAmount = bufferedMaxBytes + bytes;
    start.mock.lastCall![1].send('{}');

    expect(socket.close.mock.lastCall?.[0]).toBe(code);
  },
);
