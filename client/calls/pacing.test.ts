/** `python/tests/test_pacing.py` replays the same cases. */
import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test, vi } from 'vitest';
import { InlineBudget } from './inline-budget.ts';
import { StreamAcks, StreamWindow } from './stream-window.ts';

interface Cases {
  /** After a step, each payload travels in a message (`m`) or as a blob (`b`), or it waits (`?`). */
  budget: Record<
    string,
    {
      at: number;
      send?: number[];
      leftMs?: number;
      arrived?: number;
      room: number;
      isSlow?: boolean;
      decided: string;
    }[]
  >;
  /** Items arrive in groups, each when the reader has taken the previous one. */
  acks: Record<string, { arrived: number[]; itemMs: number; acks: number[] }>;
  /** After a step's acknowledgements, the window takes `sent` more items. */
  window: Record<
    string,
    { chars: number; followsReader?: boolean; steps: { at: number; taken?: number[]; sent: number }[] }
  >;
}

const cases: Cases = JSON.parse(
  readFileSync(new URL('../../python/tests/pacing.json', import.meta.url), 'utf8'),
);

test.each(Object.entries(cases.budget))('%s', async (_, steps) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const startMs = performance.now();
  const budget = new InlineBudget();
  const decisions: string[] = [];

  for (const { at, send = [], leftMs = 60_000, arrived, room, isSlow = false, decided } of steps) {
    await vi.advanceTimersByTimeAsync(startMs + at - performance.now());
    if (arrived !== undefined) budget.noteArrivals({ count: arrived, roomBytes: room, isSlow });
    for (const bytes of send) {
      const index = decisions.push('?') - 1;
      void budget.admit(bytes, leftMs).then((isInline) => decisions.splice(index, 1, isInline ? 'm' : 'b'));
    }

    await vi.advanceTimersByTimeAsync(0);
    expect(decisions.join('')).toBe(decided);
  }
});

test.each(Object.entries(cases.acks))('%s', (_, { arrived, itemMs, acks }) => {
  const reader = new StreamAcks();
  const sent: number[] = [];
  let takenCount = 0;

  for (const count of arrived) {
    for (let waitingCount = count - 1; waitingCount >= 0; waitingCount--) {
      reader.noteOffered(takenCount * itemMs);
      takenCount += 1;
      if (reader.noteTaken(waitingCount, takenCount * itemMs)) sent.push(takenCount);
    }
  }
  expect(sent).toEqual(acks);
});

test.each(Object.entries(cases.window))('%s', (_, { chars, followsReader = false, steps }) => {
  const window = new StreamWindow(16, followsReader);
  for (const { at, taken = [], sent } of steps) {
    for (const count of taken) window.noteTaken(count, at);

    let sentCount = 0;
    for (; !window.isFull; sentCount++) window.noteSent(chars, at);
    expect(sentCount).toBe(sent);
  }
});
