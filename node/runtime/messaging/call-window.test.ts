import { expect, test } from 'vitest';
import type { Did } from '../../../protocol/brand.ts';
import type { CallFrame } from '../../../protocol/calls/index.ts';
import { CallWindow, confirmationMsMax } from './call-window.ts';

const longChars = 8 * 1024;
/** Of long frames in the smallest window. */
const fittingCount = 16;

function open() {
  const passed: CallFrame[] = [];
  const marks: number[] = [];
  const reports: [sender: string, roomBytes: number][] = [];
  const window = new CallWindow({
    pass: ({ frame }) => passed.push(frame),
    mark: (at) => marks.push(at),
    report: (sender, { roomBytes }) => reports.push([sender, roomBytes]),
  });

  function send(frame: CallFrame, chars = 100, atMs = 0, from = 'caller'): boolean {
    window.send({ from: from as Did, frame, text: 'x'.repeat(chars) }, atMs);
    return passed.at(-1) === frame;
  }

  function burst(count: number, atMs = 0): void {
    for (let at = 0; at < count; at++) send(call(`long.${at}`), longChars, atMs);
  }
  return { window, passed, marks, reports, send, burst };
}

const call = (id: string): CallFrame => ({ type: 'call', id, to: 'worker', skill: 'echo', timeoutMs: 1 });
const probe = (to: string): CallFrame => ({ type: 'call_probe', to, calls: [] });

test('a single frame of any length passes at once', () => {
  expect(open().send(call('one'), 192 * 1024)).toBe(true);
});

test.each([
  ['a short call', call('short'), true],
  ['the cancellation of a call that has passed', { type: 'call_cancel', id: 'long.0', to: 'worker' }, true],
  ['a probe of another agent', probe('other'), true],
  ['the cancellation of a waiting call', { type: 'call_cancel', id: 'long.99', to: 'worker' }, false],
  ['a probe, which would report waiting calls as lost', probe('worker'), false],
] satisfies [string, CallFrame, boolean][])('beside a burst, %s overtakes: %o %s', (_, frame, overtakes) => {
  const { window, passed, send, burst } = open();
  burst(100);
  expect(passed).toHaveLength(fittingCount);
  expect(send(frame)).toBe(overtakes);

  window.releaseAll(0);
  expect(passed.indexOf(frame)).toBe(overtakes ? fittingCount : 100);
});

test.each([
  { line: 'slow', charsPerMs: 250, roundTripMs: 40, slowdownMax: 1.02, queueMsMax: 1_000 },
  { line: 'long', charsPerMs: 2_500, roundTripMs: 300, slowdownMax: 1.7, queueMsMax: 1_000 },
  { line: 'fast', charsPerMs: 100_000, roundTripMs: 1, slowdownMax: 1.1, queueMsMax: 1_000 },
])(
  'a burst fills a $line line, and not its queue',
  ({ charsPerMs, roundTripMs, slowdownMax, queueMsMax }) => {
    const { window, passed, marks, burst } = open();
    const count = 1_000;
    burst(count);

    const confirmations: { chars: number; atMs: number }[] = [];
    let nowMs = 0;
    let freeAtMs = 0;
    let markedChars = 0;
    do {
      for (const chars of marks.splice(0)) {
        freeAtMs = Math.max(freeAtMs, nowMs) + (chars - markedChars) / charsPerMs;
        markedChars = chars;
        confirmations.push({ chars, atMs: freeAtMs + roundTripMs });
      }
      expect(freeAtMs - nowMs).toBeLessThan(queueMsMax);

      const { chars, atMs } = confirmations.shift()!;
      nowMs = atMs;
      window.confirm(chars, nowMs);
    } while (confirmations.length + marks.length > 0);

    expect(passed).toEqual(Array.from({ length: count }, (_, at) => call(`long.${at}`)));
    expect(nowMs).toBeLessThan(slowdownMax * ((count * longChars) / charsPerMs + roundTripMs));
  },
);

test('frames move on without confirmations, and an invented one frees nothing', () => {
  const { window, passed, burst } = open();
  burst(2 * fittingCount);
  window.confirm(1e9, 1);
  window.expire(confirmationMsMax - 1);
  expect([passed.length, window.dueAtMs]).toEqual([fittingCount, confirmationMsMax]);

  window.expire(confirmationMsMax);
  expect([passed.length, window.dueAtMs]).toEqual([2 * fittingCount, undefined]);
});

test('at most 8 MiB wait', () => {
  const { passed, burst } = open();
  burst(fittingCount + 1_025);
  expect(passed).toHaveLength(fittingCount + 1_025);
});

test('each frame above 16 KiB is reported when it has arrived, and its senders share the room', () => {
  const { window, marks, reports, send } = open();
  send(call('short'), 10_000, 0, 'ada');
  send(call('a'), 17_000, 0, 'ada');
  send(call('b'), 17_000, 0, 'bo');
  expect(reports).toEqual([]);

  for (const mark of marks) window.confirm(mark, 1);
  expect(reports).toEqual([
    ['ada', 128 * 1024],
    ['bo', 256 * 1024],
  ]);
});

test.each([
  { line: 'slow', everyMs: 400, roomBytesMin: 256 * 1024, roomBytesMax: 256 * 1024 },
  { line: 'fast', everyMs: 1, roomBytesMin: 2_000_000, roomBytesMax: 8 * 1024 * 1024 },
])('the room follows what a $line line has moved', ({ everyMs, roomBytesMin, roomBytesMax }) => {
  const { window, marks, reports, send } = open();
  for (let at = 0; at < 500; at++) {
    send(call(`long.${at}`), 100_000, at * everyMs);
    window.confirm(marks.at(-1)!, at * everyMs + 1);
  }

  const [, roomBytes] = reports.at(-1)!;
  expect(roomBytes).toBeGreaterThanOrEqual(roomBytesMin);
  expect(roomBytes).toBeLessThanOrEqual(roomBytesMax);
});
