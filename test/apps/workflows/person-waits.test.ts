/** The places, approval slots and parking of runs that wait for a person. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { checkFlow } from '../../../apps/workflows/definition/check-flow.ts';
import { FlowJournal } from '../../../apps/workflows/running/flow-journal.ts';
import {
  createWaitingRuns,
  PersonWaits,
  type WaitingRuns,
} from '../../../apps/workflows/running/person-waits.ts';

const allow = { person: 'Refund it?' };
const pay = { end: 'paid', after: 'allow' };
const settle = () => vi.advanceTimersByTimeAsync(10);
let runs: WaitingRuns;
let freedCount: number;

beforeEach(() => {
  vi.useFakeTimers({ now: 0 });
  freedCount = 0;
  runs = createWaitingRuns((wait) => {
    freedCount += 1;
    return wait().finally(() => freedCount--);
  });
});
afterEach(() => vi.useRealTimers());

function openRun(id: string, steps?: object) {
  const notes: { number: number }[] = [];
  const onNotes = vi.fn();
  const waits = new PersonWaits(runs, {
    id,
    signal: new AbortController().signal,
    notes: () => notes as never,
    onNotes,
  });
  const journal = new FlowJournal();
  const connection = new AbortController();
  if (steps) waits.allowParking(checkFlow({ steps }), journal, () => connection.abort());

  function ask(untilMs = 60_000) {
    const { promise, resolve } = Promise.withResolvers<void>();
    const question = { answer: resolve, onAsked: vi.fn(() => promise), onDeferred: vi.fn() };
    const wait = { step: 'allow/0', untilMs, signal: connection.signal, onDeferred: question.onDeferred };
    void Promise.allSettled([waits.inTurn(wait, question.onAsked)]);
    return question;
  }

  function addNote(): void {
    notes.push({ number: notes.length });
    onNotes.mock.lastCall?.[0]();
  }

  return { waits, journal, ask, addNote, disconnected: connection.signal };
}

const askMany = (length: number) => Array.from({ length }, (_, at) => openRun(`run-${at}`).ask());

test('128 runs ask at once, and a free slot goes to the run that has waited longest', async () => {
  const questions = askMany(130);
  expect(questions[127]!.onDeferred).not.toHaveBeenCalled();
  expect(questions[128]!.onDeferred).toHaveBeenCalledOnce();
  expect(questions[128]!.onAsked).not.toHaveBeenCalled();

  questions[0]!.answer();
  await settle();
  expect(questions[128]!.onAsked).toHaveBeenCalledOnce();
  expect(questions[129]!.onAsked).not.toHaveBeenCalled();
});

test('the questions of a run share one slot and one freed place, until the last answer', async () => {
  askMany(127);
  const { ask } = openRun('busy');
  const first = ask();
  const second = ask();
  expect(second.onAsked).toHaveBeenCalledOnce();

  first.answer();
  await settle();
  expect([freedCount, runs.slots.hasRoomFor('next')]).toEqual([128, false]);

  second.answer();
  await settle();
  expect([freedCount, runs.slots.hasRoomFor('next')]).toEqual([127, true]);

  ask();
  expect(freedCount).toBe(128);
});

test('at most 384 connected runs free their place, and a further one does so in its turn', async () => {
  const questions = askMany(385);
  expect(freedCount).toBe(384);

  for (const { answer } of questions.slice(0, 384)) answer();
  await settle();
  expect(freedCount).toBe(1);
});

test('a slot that a woken run has not taken is offered again', async () => {
  const questions = askMany(128);
  const woken: number[] = [];
  const removers = [0, 1, 2, 3, 4].map((at) => runs.slots.onFree(() => woken.push(at)));
  removers[1]!();

  questions[0]!.answer();
  await settle();
  expect(woken).toEqual([0]);

  questions[1]!.answer();
  await settle();
  expect(woken).toEqual([0, 2, 3]);
});

test.each([
  [127, false],
  [128, true],
])('behind %i others, a run that only waits is parked and disconnected: %s', async (count, isParked) => {
  askMany(count);
  const { ask, waits, disconnected } = openRun('last', { allow, pay });
  ask();
  await settle();

  expect([waits.isParked, disconnected.aborted]).toEqual([isParked, isParked]);
});

test.each([
  ['step', { allow, other: { ask: 'Count the stock', with: [] } }],
  ['answered', { allow }],
  ['failed', { allow }],
] as const)('a run with other work is parked only after that work’s entry "%s"', async (entry, steps) => {
  askMany(128);
  const { ask, waits, journal } = openRun('last', steps);
  if (entry !== 'step') journal.add('given', 'other', {} as never);
  ask();
  await settle();
  expect(waits.isParked).toBe(false);

  journal.add(entry, 'other', {} as never);
  await settle();
  expect(waits.isParked).toBe(true);
});

async function park() {
  const [other] = askMany(128);
  const { ask, waits, addNote } = openRun('last', { allow, pay });
  ask(90_000);
  ask(60_000);
  await settle();

  const causes = { note: addNote, slot: other!.answer, timeout: () => vi.advanceTimersByTime(1) };
  return { waits, causes, onWoken: vi.fn() };
}

test.each(['note', 'slot', 'timeout'] as const)(
  'a parked run holds no place until the first %s',
  async (cause) => {
    const { waits, causes, onWoken } = await park();
    void waits.awaitWakeUp().then(onWoken);
    await vi.advanceTimersByTimeAsync(60_000 - Date.now());
    expect(onWoken).not.toHaveBeenCalled();
    expect(freedCount).toBe(129);

    causes[cause]();
    await vi.advanceTimersByTimeAsync(0);
    expect(onWoken).toHaveBeenCalled();
  },
);

test.each(['note', 'slot'] as const)(
  'a %s that comes while the run disconnects is not missed',
  async (cause) => {
    const { waits, causes, onWoken } = await park();
    causes[cause]();
    await settle();

    void waits.awaitWakeUp().then(onWoken);
    await settle();
    expect(onWoken).toHaveBeenCalled();
  },
);
