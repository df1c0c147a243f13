/** When a node pings a thin agent, and when it takes the agent to be frozen. */
import { EventEmitter } from 'node:events';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { openAgentProbe } from '../../../node/gateway/thin/agent-probe.ts';
import { partial } from '../../harness/partial.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const idle = { silenceMs: 1_000, answersPings: true, isWorking: false, isPaused: false };

function open({ silenceMs, answersPings, isWorking, isPaused }: typeof idle) {
  const socket = Object.assign(new EventEmitter(), { isPaused, ping: vi.fn() });
  const onAwake = vi.fn();
  const probe = openAgentProbe(partial(socket), { isWorking: () => isWorking, onAwake });
  if (answersPings) socket.emit('pong');
  vi.advanceTimersByTime(silenceMs);
  return { socket, probe, onAwake };
}

test.for(['pong', 'message'])('an idle, silent agent gets one ping, and is frozen until a %s', (event) => {
  const { socket, probe, onAwake } = open(idle);
  expect([probe.isAwake(), probe.isAwake()]).toEqual([false, false]);
  expect(socket.ping).toHaveBeenCalledOnce();

  socket.emit(event);
  expect(onAwake).toHaveBeenCalledOnce();
  expect(probe.isAwake()).toBe(true);
});

test.for([{ silenceMs: 999 }, { answersPings: false }, { isPaused: true }])(
  'with %o, it counts as awake without a ping',
  (change) => {
    const { socket, probe } = open({ ...idle, ...change });
    expect(probe.isAwake()).toBe(true);
    expect(socket.ping).not.toHaveBeenCalled();
  },
);

test('a working agent that has never answered in its work may stay silent for any time', () => {
  const { probe } = open({ ...idle, isWorking: true, silenceMs: 600_000 });
  expect([probe.isAwake(), probe.isFrozen()]).toEqual([true, false]);
});

test('a pong behind the reply of a blocking handler is no answer in its work', () => {
  const { socket, probe } = open({ ...idle, isWorking: true });
  for (const event of ['message', 'pong']) socket.emit(event);
  vi.advanceTimersByTime(600_000);
  expect(probe.isFrozen()).toBe(false);
});

test('an agent that answers in its work is frozen after 20 s of silence, but only once', () => {
  const { socket, probe, onAwake } = open({ ...idle, isWorking: true });
  socket.emit('pong');
  vi.advanceTimersByTime(19_999);
  expect(probe.isFrozen()).toBe(false);
  vi.advanceTimersByTime(1);
  expect([probe.isAwake(), probe.isFrozen()]).toEqual([false, true]);

  onAwake.mockClear();
  socket.emit('message');
  expect(onAwake).toHaveBeenCalledOnce();

  vi.advanceTimersByTime(1_000);
  socket.emit('pong');
  vi.advanceTimersByTime(600_000);
  expect(probe.isFrozen()).toBe(false);
});
