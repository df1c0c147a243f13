/** `python/tests/test_pacing.py` replays the same cases. */
import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test, vi } from 'vitest';
import { InlineBudget, type Passage } from './inline-budget.ts';
import { StreamWindow } from './stream-window.ts';

interface Cases {
  /** A step sends so many bytes, or confirms the payload with that number. */
  budget: Record<string, { at: number; send?: number; isPaced?: boolean; arrive?: number }[]>;
  /** After a step's acknowledgements, the window takes `sent` more items. */
  window: Record<string, { chars: number; steps: { at: number; taken?: number[]; sent: number }[] }>;
}

const cases: Cases = JSON.parse(
  readFileSync(new URL('../../python/tests/pacing.json', import.meta.url), 'utf8'),
);

test.each(Object.entries(cases.budget))('%s', (_, steps) => {
  const now = vi.spyOn(performance, 'now');
  onTestFinished(() => now.mockRestore());
  const budget = new InlineBudget();
  const passages: Passage[] = [];

  for (const { at, send, arrive } of steps) {
    now.mockReturnValue(at);
    if (send === undefined) passages[arrive!]!.noteArrival();
    else passages.push(budget.admit(send));
  }
  expect(passages.map(({ isPaced }) => isPaced)).toEqual(steps.flatMap(({ isPaced }) => isPaced ?? []));
});

test.each(Object.entries(cases.window))('%s', (_, { chars, steps }) => {
  const window = new StreamWindow(16);
  for (const { at, taken = [], sent } of steps) {
    for (const count of taken) window.noteTaken(count, at);

    let sentCount = 0;
    for (; !window.isFull; sentCount++) window.noteSent(chars, at);
    expect(sentCount).toBe(sent);
  }
});
