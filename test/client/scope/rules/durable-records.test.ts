/** What the next attempt of a durable run knows about its coalition's parts and spending. */

import { expect, test, vi } from 'vitest';
import type { OpenPart } from '../../../../client/define/auction/open-part.ts';
import { PartRecords } from '../../../../client/define/auction/part-records.ts';
import { runParts } from '../../../../client/define/auction/run-parts.ts';
import type { Caller } from '../../../../client/define/calling/call-skills.ts';
import { openScope, type RunningStep } from '../../../../client/define/handlers/handler-scope.ts';
import { InnerRecords } from '../../../../client/define/journal/inner-records.ts';
import { openAccount } from '../../../../client/define/llm/open-account.ts';
import { defineSkill } from '../../../../client.ts';
import { useFakeTime } from '../../../harness/fake-time.ts';
import { openMemoryLedgers } from '../../../harness/memory-ledgers.ts';
import { partial } from '../../../harness/partial.ts';
import { didOf, linkAgents } from './linked-agents.ts';

useFakeTime();

const plain = { key: 'plain' } as OpenPart;
const keyed = { key: 'keyed', stateKey: 'order' } as OpenPart;
const output = { name: 'worker', value: 'text', author: { agent: didOf('worker') } };
const refusal = (result: string) => ({ worker: 'worker', result });
const award = (number: number) => ({ number, winner: didOf('worker'), name: 'worker' });

/** Returns a function that starts the run's next attempt. `retry` counts the uses of `queue retry`. */
function openRun(budget = {}) {
  const stored = new Map<string, string>();
  const link = openMemoryLedgers();
  let attempt = 0;
  const step = { id: '01900000-0000-7000-8000-000000000000' };

  return async (retry = 0) => {
    const { boss, think } = linkAgents();
    const journal = {
      init: {
        link,
        task: { id: 'call', attempt: ++attempt },
        recorded: { texts: new Map(stored), retried: new Map([[step.id, retry]]) },
      },
      read: (text: string) => JSON.parse(text).value,
      addStart: () => undefined,
      writer: {
        addInner: (id: string, text: string) => stored.set(id, stored.get(id) ?? text),
        flush: () => undefined,
      },
    };
    const within = { journal, step } as unknown as RunningStep;

    const finished: string[] = [];
    const records = new PartRecords(within, (key) => finished.push(key));
    const opened = await openAccount(boss, { budget, within, signal: undefined });
    await records.load([plain, keyed], true);
    records.follow(opened.account);
    await records.begin();
    return {
      boss,
      within,
      records,
      finished,
      close: opened.close,
      think: (count: number) => think(opened.account, count),
    };
  };
}

test.each([
  ['finished', (records: PartRecords) => records.finish(plain, output)],
  ['refused', (records: PartRecords) => records.refuse(plain, refusal('bad'), false)],
  ['unchecked', (records: PartRecords) => records.hold(plain, output)],
])('the bill and the price of a result that is %s outlast a crash', async (_state, record) => {
  const start = openRun();
  const first = await start();
  first.records.price = 2;
  await first.records.finish(keyed, output);
  await first.think(3);
  first.records.price = 7;
  await record(first.records);

  const second = await start();
  await second.think(1);
  expect(await second.close()).toEqual({ calls: 4, tokens: 40, cost: 8, unknown: ['boss'] });
  expect(second.records.price).toBe(7);
});

test('only a resumed run names itself in the bill', async () => {
  const start = openRun();
  expect(await (await start()).close()).toBeUndefined();
  expect(await (await start()).close()).toMatchObject({ calls: 0, unknown: ['boss'] });
});

test('each attempt reports a finished part once, unless the part must repeat, and keeps the ids', async () => {
  const start = openRun();
  const first = await start();
  await first.records.finish(keyed, output);
  await first.records.finish(keyed, { ...output, value: 'late' });
  await first.records.finish(plain, output, true);
  expect(first.finished).toEqual(['keyed', 'plain']);

  const { records, finished } = await start();
  expect(finished).toEqual(['keyed']);
  expect([...records.done]).toEqual([['keyed', output]]);
  expect(records.idOf('plain')).toBe(first.records.idOf('plain'));
  expect(records.idOf('plain')).not.toBe(records.idOf('keyed'));
});

test('a crash keeps all refusals and the latest award, and a refused result is not checked again', async () => {
  const start = openRun();
  const { records: first } = await start();
  await first.refuse(plain, refusal('one'), false);
  await first.hold(plain, output);
  await first.refuse(plain, refusal('two'), true);
  for (const number of [1, 2]) await first.award(keyed, award(number));

  const { records } = await start();
  expect(records.refused.get('plain')).toEqual([refusal('one'), refusal('two')]);
  expect([...records.givenUp]).toEqual(['plain']);
  expect(records.unchecked.size).toBe(0);
  expect(records.awards.get('keyed')).toEqual(award(2));
});

test('a part whose last attempt was refused is not auctioned again after a crash', async () => {
  const start = openRun();
  const { records } = await start();
  await records.refuse(plain, refusal('bad'), true);

  const { boss, within } = await start();
  const { signal } = new AbortController();
  const replicas = () => Promise.reject(new Error('It has searched for bidders.'));
  const caller = partial<Caller>({
    agent: { ...boss, isUp: true, on: () => vi.fn(), directory: { read: async () => ({}) } },
    directory: { replicas },
    scope: openScope({ signal, within, traceparent: undefined }),
    signal,
    note: vi.fn(),
    hint: vi.fn(),
  });
  const draft = defineSkill({ name: 'draft', description: 'Drafts a text', readOnly: true });
  const init = { goal: 'Draft', parts: { plain: draft.with('') }, check: () => true };

  await expect(runParts(caller, init, vi.fn())).rejects.toMatchObject({
    code: 'AMP-1407',
    facts: { missing: ['plain'], refused: { plain: [refusal('bad')] } },
  });
});

test('a retry keeps only the finished parts, and has the whole budget', async () => {
  const start = openRun({ calls: 2 });
  const first = await start();
  await first.think(2);
  first.records.price = 7;
  await first.records.finish(plain, output);
  await first.records.award(keyed, award(1));
  await first.records.refuse(keyed, refusal('bad'), true);

  const { records, finished, think } = await start(1);
  expect(finished).toEqual(['plain']);
  expect(records).toMatchObject({ isResumed: false, price: undefined });
  expect([...records.awards, ...records.refused, ...records.givenUp]).toEqual([]);
  expect(await think(3)).toEqual(['open', 'open', 'used-up']);
});

test.each([
  [{ calls: 50 }, 29, 21],
  [{ calls: 50 }, 50, 0],
  [{ calls: 200 }, 8, 192],
  [{ tokens: 1_000 }, 5, 95],
  [{ cost: 200 }, 5, 95],
])(
  'a crash between LLM calls forfeits nothing: of %o, %i calls leave %i',
  async (budget, count, leftCount) => {
    const start = openRun(budget);
    await (await start()).think(count);

    const answers = await (await start()).think(leftCount + 1);
    expect(answers.indexOf('used-up')).toBe(leftCount);
  },
);

test.each([
  [{ calls: 200 }, { calls: 8, tokens: 80, cost: 16 }, 189],
  [{ tokens: 1_000 }, { calls: 5, tokens: 40, cost: 8 }, 93],
  [{ cost: 200 }, { calls: 5, tokens: 40, cost: 8 }, 93],
  [{ tokens: 100 }, { calls: 1, tokens: 0, cost: 0 }, 9],
])(
  'a run that 0.13.0 has recorded continues: of %o, %o leaves %i calls',
  async (budget, spent, leftCount) => {
    const start = openRun(budget);
    await new InnerRecords((await start()).within).write(spent, 'spent', 0, 2);

    await (await start()).think(1);
    const answers = await (await start()).think(leftCount);
    expect(answers.indexOf('used-up')).toBe(leftCount - 1);
  },
);
