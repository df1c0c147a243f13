/** How a journal identifies, expects and orders its steps. */
import { setImmediate as settle } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { RecordedSteps } from '../../../client/define/journal/recorded-steps.ts';
import { StepOrder } from '../../../client/define/journal/step-order.ts';
import type { StepNote } from '../../../protocol/calls/index.ts';
import { readCases } from './read-cases.ts';

type Step = [name: string, input: unknown];

interface Cases {
  /** Stored runs depend on these ids. */
  ids: { name: string; input: unknown; id: string }[];
  /** For each step of `again`, the index of the recorded step whose id it gets. */
  matches: Record<string, { recorded: Step[]; prefix?: string; again: Step[]; finds: (number | null)[] }>;
  records: Record<string, { notes: object; retries?: unknown; expected: string[]; acted: string[] }>;
  /** `begins` and `ends` have times in ms. */
  orders: Record<
    string,
    {
      recorded: string[];
      leadMs?: number;
      stops?: boolean;
      begins: Record<string, number>;
      ends: [string, number][];
      missed?: string[];
    }
  >;
}

const cases = readCases<Cases>('journals');
const toRecord = (note: object) => JSON.stringify({ about: { at: 0, by: 'own', ...note } });

async function identifyAll(texts: ReadonlyMap<string, string>, steps: readonly Step[]) {
  const recorded = new RecordedSteps(texts);
  return Array.fromAsync(steps, ([name, input]) => recorded.identify('call', name, input, undefined));
}

test.each(cases.ids)('$name with $input keeps its id', async ({ name, input, id }) => {
  expect(await identifyAll(new Map(), [[name, input]])).toMatchObject([{ id }]);
});

test.each(Object.entries(cases.matches))('%s', async (_, { recorded, prefix = '', again, finds }) => {
  const first = await identifyAll(new Map(), recorded);
  const texts = first.map(
    ({ id, match }, at) => [prefix + id, toRecord({ kind: 'step', name: '', order: at + 1, match })] as const,
  );

  const found = (await identifyAll(new Map(texts), again)).map(({ id }) =>
    first.findIndex((step) => step.id === id),
  );
  expect(found).toEqual(finds.map((at) => at ?? -1));
});

test.each(Object.entries(cases.records))('%s', (_, { notes, retries, expected, acted }) => {
  const texts = new Map(Object.entries(notes).map(([id, note]) => [id, toRecord(note)]));
  if (retries !== undefined) texts.set('retries', JSON.stringify({ value: retries }));
  const recorded = new RecordedSteps(texts);
  const steps = recorded.listExpected(undefined);

  expect(steps.map(([id]) => id)).toEqual(expected);
  expect(steps.filter((step) => recorded.mayHaveActed(...step)).map(([id]) => id)).toEqual(acted);
});

test.each(Object.entries(cases.orders))('%s', async (_, row) => {
  vi.useFakeTimers({ now: 0, toFake: ['setTimeout', 'clearTimeout', 'Date'] });
  onTestFinished(() => void vi.useRealTimers());
  const ends: [string, number][] = [];
  const missed: string[] = [];
  const notes = row.recorded.map(
    (name, at) => [name, { name, order: at + 1, leadMs: row.leadMs } as StepNote] as const,
  );
  const order = new StepOrder(notes, {
    stallMs: 1_000,
    onStall: ({ name }) => missed.push(name) > 0 && !row.stops,
    isGuarded: () => false,
  });

  for (const [name, atMs] of Object.entries(row.begins)) {
    setTimeout(async () => {
      order.reach(name);
      await order.awaitTurn(row.recorded.indexOf(name) + 1);
      ends.push([name, Date.now()]);
    }, atMs);
  }
  while (vi.getTimerCount() > 0) {
    await vi.advanceTimersToNextTimerAsync();
    // Each outcome takes a turn of the event loop.
    for (let turn = 0; turn < 10; turn++) await settle();
  }

  expect({ ends, missed }).toEqual({ ends: row.ends, missed: row.missed ?? [] });
});
