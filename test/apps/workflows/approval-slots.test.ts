/** At most 128 runs of one runner ask the operators at once. */
import { setImmediate as settle } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { ApprovalSlots } from '../../../apps/workflows/running/approval-slots.ts';

/** The runs `0` to `127` each have one open question. */
function fillSlots() {
  const slots = new ApprovalSlots();
  const asked: string[] = [];

  /** Returns a function that answers the question. */
  function ask(run: string): () => Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    void slots.use(run, new AbortController().signal, () => {
      asked.push(run);
      return promise;
    });
    return () => {
      resolve();
      return settle();
    };
  }

  const answers = Array.from({ length: 128 }, (_, run) => ask(String(run)));
  return { slots, ask, asked, answers };
}

test('the 129th run waits, and the run that has waited longest gets a free slot', async () => {
  const { ask, asked, answers } = fillSlots();
  ask('early');
  ask('late');
  expect(asked).toHaveLength(128);

  await answers[0]!();
  expect(asked.slice(128)).toEqual(['early']);
});

test('the questions of one run share a slot until the last is answered', async () => {
  const { slots, ask, asked, answers } = fillSlots();
  const answerSecond = ask('0');
  expect(asked).toHaveLength(129);

  await answers[0]!();
  expect(slots.hasRoomFor('other')).toBe(false);

  await answerSecond();
  expect(slots.hasRoomFor('other')).toBe(true);
});

test('a question that fails frees its slot', async () => {
  const { slots, answers } = fillSlots();
  await answers[0]!();
  const failing = slots.use('failing', new AbortController().signal, () => Promise.reject(new RangeError()));

  await expect(failing).rejects.toThrow(RangeError);
  expect(slots.hasRoomFor('other')).toBe(true);
});

test('a slot that a woken run has not taken is offered again, and a removed listener gets none', async () => {
  const { slots, answers } = fillSlots();
  const removed = vi.fn();
  const woken: number[] = [];
  const remove = slots.onFree(removed);
  for (const listener of [1, 2, 3, 4]) slots.onFree(() => woken.push(listener));
  remove();

  await answers[0]!();
  expect(woken).toEqual([1]);

  await answers[1]!();
  expect(woken).toEqual([1, 2, 3]);
  expect(removed).not.toHaveBeenCalled();
});
