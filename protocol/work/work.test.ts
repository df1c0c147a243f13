/** Work messages in their full and plain forms. */
import { describe, expect, test } from 'vitest';
import type { Did, MessageId, Sha256 } from '../brand.ts';
import { nothing } from '../budget/amount.ts';
import { type Draft, draftSchemas, type Envelope } from '../messages.ts';
import { readWork, writeBid, writeCall } from './index.ts';

const id = (digit: number) => `0190d3c0-0000-7000-8000-00000000000${digit}` as MessageId;
const did = `did:key:z6Mk${'a'.repeat(44)}` as Did;
const hash = 'a'.repeat(64) as Sha256;
const task = id(1);
const coalition = id(2);
const spent = { tokens: 5, moneyMicros: 2_000_000, timeMs: 7 };
const fenced = { task, fencing: 3 };
const at = 1_700_000_000_000;

/** Builds the envelope that a node would deliver. */
function deliver(draft: Draft | Record<string, unknown>): Envelope {
  const head = { amp: '1', id: id(9), mesh: 'm', from: did, to: did, space: coalition, at, ttlMs: 1_000 };
  return { ...head, ...draft, sig: 'a'.repeat(86) } as unknown as Envelope;
}

describe('work messages', () => {
  test('a call for bids is accepted by nodes and read unchanged', () => {
    const terms = {
      task,
      content: 'add up',
      skills: ['sum'],
      criteria: { rule: 'cost' as const },
      ceiling: { tokens: 9 },
    };
    const call = { ...terms, minConfidence: 0.2, bidsMax: 4, deadlineAt: at, leaseMs: 100, endsAt: at + 9 };

    expect(draftSchemas.cfp.safeParse(writeCall(call)).error).toBeUndefined();
    expect(readWork(deliver(writeCall(call)))).toMatchObject({ type: 'cfp', body: call, from: did });
  });

  test('a bid is plain, and still has its whole offer', () => {
    const offer = { cost: spent, quality: 0.9, confidence: 0.8, skills: ['sum'], plan: 'by hand' };

    expect(draftSchemas.bid.safeParse(writeBid(task, offer)).error).toBeUndefined();
    expect(readWork(deliver(writeBid(task, offer)), ['sum', 'sort'])).toMatchObject({
      body: { offer },
      isPlain: true,
    });
  });
});

describe('a message without the structured form', () => {
  const bodyOf = (message: Record<string, unknown>, called?: readonly string[]) => {
    const word = readWork(deliver(message), called);
    expect(word?.isPlain).toBe(true);
    return word?.body;
  };

  test('a bid has the skills that were called for, and its price in the ledger’s units', () => {
    const bid = { type: 'bid', task, confidence: 0.7, cost: 1.5, timeMs: 60, content: 'by hand' };
    expect(bodyOf(bid, ['sum', 'sort'])).toEqual({
      task,
      offer: {
        cost: { tokens: 0, moneyMicros: 1_500_000, timeMs: 60 },
        quality: 0.7,
        confidence: 0.7,
        skills: ['sum', 'sort'],
        plan: 'by hand',
      },
    });
    expect(bodyOf({ type: 'bid', task, confidence: 0, seal: hash })).toEqual({ task, seal: hash });
  });

  test('a result defaults to complete, with the stated cost or none', () => {
    const result = { type: 'result', ...fenced, content: 'all' };
    expect(bodyOf(result)).toEqual({ ...fenced, content: 'all', spent: nothing, complete: true });
    const budget = { tokens: 5, money: { amount: 2, currency: 'EUR' }, timeMs: 7 };
    expect(bodyOf({ ...result, spent: budget })).toMatchObject({ spent });
    expect(bodyOf({ type: 'failure', ...fenced, reason: 'no' })).toMatchObject({ spent: nothing });
  });

  test('a call defaults to the quality criterion', () => {
    const call = { type: 'cfp', task, content: 'add up', deadlineAt: at };
    expect(bodyOf(call)).toMatchObject({ skills: [], criteria: { rule: 'quality' }, ceiling: {} });
    const criteria = { cost: 1, time: 0, quality: 0 };
    expect(bodyOf({ ...call, criteria })).toMatchObject({
      criteria: { rule: 'weighted', weights: criteria },
    });
  });

  test('invalid work data and unrelated messages are ignored', () => {
    const result = { type: 'result', ...fenced, content: 'all', ext: { work: { spent: 'a lot' } } };
    expect(bodyOf(result)).toMatchObject({ spent: nothing, complete: true });
    expect(readWork(deliver({ type: 'proposal', content: 'hello' }))).toBeUndefined();
    expect(readWork(deliver({ type: 'invite', goal: 'read along' }))).toBeUndefined();
  });
});
