/** The verdicts of a coalition's check, as `docs/checks.md` describes them. */
import { expect, test, vi } from 'vitest';
import * as z from 'zod';
import type { OpenPart } from '../../../../client/define/auction/open-part.ts';
import { PartRecords } from '../../../../client/define/auction/part-records.ts';
import { ResultChecks, type ResultChecksInit } from '../../../../client/define/auction/result-checks.ts';
import type { Self } from '../../../../client/define/types.ts';
import { Account } from '../../../../client/thinking/index.ts';
import { type Bid, PassRates } from '../../../../protocol/auction/index.ts';
import { didOf, linkAgents } from '../../../client/scope/rules/linked-agents.ts';

const skill = { name: 'guess', output: z.string().min(1) };
const partOf = (key: string, stateKey?: string) => ({ key, skill, stateKey }) as unknown as OpenPart;

/** Passes `ok`, refuses `bad`, and throws any other result. */
function check(result: unknown): boolean {
  if (result === 'ok' || result === 'bad') return result === 'ok';
  throw new RangeError(String(result));
}

function open(init: Partial<ResultChecksInit> = {}) {
  const { boss: agent } = linkAgents();
  const records = new PartRecords(undefined, undefined);
  const account = new Account(agent);
  const rates = new PassRates();
  const checks = new ResultChecks({
    agent,
    check,
    records,
    account,
    prefersPrice: false,
    attempts: undefined,
    endsAt: Infinity,
    rates: new Map([['guess', rates]]),
    selfIn: () => ({ agent }) as Self,
    terms: { traceparent: undefined },
    ...init,
  });

  function judge(
    value: string,
    { part = partOf('a'), name = 'ada', mayRepeat = true, thrownCount = 0 } = {},
  ) {
    const output = { name, value, author: { agent: didOf(name) } };
    return checks.judge({ part, output, mayRepeat, thrownCount });
  }

  async function throwAtParts(count: number): Promise<void> {
    for (let at = 0; at < count; at++) expect(await judge('error', { part: partOf(`p${at}`) })).toBe('again');
  }
  return { checks, records, account, rates, judge, throwAtParts };
}

test('each attempt is told the latest reason, of at most 2,000 characters', async () => {
  const { checks, judge } = open({ attempts: 9 });
  expect(checks.reasonOf(partOf('a'))).toBeUndefined();

  for (const reason of ['too short', 'too long']) {
    await judge(reason);
    expect(checks.reasonOf(partOf('a'))).toBe(reason);
  }

  await judge('x'.repeat(3_000));
  expect(checks.reasonOf(partOf('a'))).toHaveLength(2_000);
  await judge('bad');
  expect(checks.reasonOf(partOf('a'))).toBeTruthy();
});

test.each([
  ['by default', 3, {}, {}],
  ['by default, whatever has thrown', 3, {}, { thrownCount: 5 }],
  ['with five attempts', 5, { attempts: 5 }, {}],
  ['with five attempts of which three have thrown', 2, { attempts: 5 }, { thrownCount: 3 }],
  ['if it is not idempotent', 1, {}, { mayRepeat: false }],
  ['if it has a key', 1, {}, { part: partOf('a', 'order') }],
])('%s, a part is given up at refusal %i', async (_name, count, init, returned) => {
  const { judge } = open(init);
  for (let number = 1; number < count; number++) expect(await judge('bad', returned)).toBe('again');
  expect(await judge('bad', returned)).toBe('given-up');
});

test('an output that does not fit the schema is refused', async () => {
  expect(await open({ check: () => true }).judge('')).toBe('again');
});

test.each([undefined, 1, 'true'])('a check that returns %j fails the coalition', async (value) => {
  await expect(open({ check: () => value as never }).judge('ok')).rejects.toMatchObject({ code: 'AMP-1502' });
});

test('a part with a key is checked once', async () => {
  const counted = vi.fn(check);
  const { judge } = open({ check: counted });
  for (const name of ['ada', 'bo']) {
    expect(await judge('ok', { name, part: partOf('a', 'order') })).toBe('passed');
  }
  expect(counted).toHaveBeenCalledOnce();
});

test('a check is broken at its 32nd error', async () => {
  const { judge, throwAtParts } = open();
  await throwAtParts(31);
  expect(await judge('error')).toBe('final');
});

test('a check is broken only once it has thrown for each worker', async () => {
  const { checks, judge, throwAtParts } = open();
  checks.workers.add('ada').add('bo');
  await throwAtParts(40);
  expect(await judge('error', { name: 'bo' })).toBe('final');
});

test.each(['ok', 'bad'])('a check that has returned for the result %s is never broken', async (result) => {
  const { judge, throwAtParts } = open();
  await judge(result);
  await throwAtParts(40);
});

test('an error after the budget is spent ends the coalition, and costs the worker nothing', async () => {
  const { account, rates, judge } = open();
  account.hasRefused = true;
  expect(await judge('error')).toBe('final');
  expect(rates.list()).toEqual([]);
  expect(await judge('bad', { part: partOf('b') })).toBe('again');
});

test('only a further attempt of the same worker counts for its second rate', async () => {
  const { rates, judge } = open();
  await judge('bad');
  await judge('bad', { name: 'bo' });
  await judge('ok');

  expect(rates.list()).toMatchObject([
    { worker: 'ada', isRepeat: false, passed: 0 },
    { worker: 'bo', isRepeat: false, passed: 0 },
    { worker: 'ada', isRepeat: true, passed: 1 },
  ]);
});

test('the message of a check is in the facts, and not in the explanation', async () => {
  const { checks, records, judge } = open();
  await judge('secret');

  const error = { name: 'RangeError', message: 'secret' };
  expect(records.refused.get('a')).toEqual([{ worker: 'ada', result: 'secret', error }]);
  expect(checks.explain()).toEqual([expect.not.stringContaining('secret')]);
});

test('a verdict after the end of the coalition does not count', async () => {
  const { checks, rates, judge } = open();
  const verdict = judge('bad');
  checks.close();
  await expect(verdict).rejects.toThrow();
  expect(rates.list()).toEqual([]);
});

test.each([
  { attempts: undefined, refused: ['x'], excluded: [], counts: true },
  { attempts: undefined, refused: ['x', 'x'], excluded: [], counts: false },
  { attempts: 3, refused: ['x'], excluded: ['y'], counts: false },
  { attempts: 1, refused: [], excluded: [], counts: false },
])('prices count in each attempt but the last: %j', ({ attempts, counts, ...attempt }) => {
  const { checks } = open({ prefersPrice: true, attempts });
  const bids = [
    { bidder: 'dear', price: 4 },
    { bidder: 'cheap', price: 1 },
  ] as Bid[];
  const [dear] = checks.weigh(bids, { skill: 'guess', ...attempt }, String);
  expect(dear!.merit).toBe(counts ? 0.25 : undefined);
});
