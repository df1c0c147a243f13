import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { Did } from '../../protocol/brand.ts';
import { createStandInKeys, fakeMesh, fakeNowMs, standInDid } from '../../test/discovery/fakes.ts';
import { ConfidenceCalibration } from './calibration.ts';
import { decodeOutcome, type OutcomeDraft, outcomeAgeMaxMs, sealOutcome } from './outcome-record.ts';
import { reputationDefaults } from './reputation-settings.ts';
import { type ReputationInput, ReputationTable, trustTimer } from './reputation-table.ts';
import { computeTrust } from './trust.ts';

const keys = createStandInKeys();
const me = standInDid(1);
const dayMs = 24 * 3_600_000;
let taskNumber = 0;

function draft(rater: Did, agent: Did, score: number, fields: Partial<OutcomeDraft> = {}): OutcomeDraft {
  const task = `01890000-0000-7000-8000-${(taskNumber++).toString(16).padStart(12, '0')}`;
  return {
    record: 'outcome',
    mesh: fakeMesh,
    rater,
    agent,
    capability: 'plan',
    task,
    score,
    at: fakeNowMs,
    ...fields,
  };
}

function take(book: ReputationTable, ...args: Parameters<typeof draft>) {
  const outcome = sealOutcome(draft(...args), keys);
  return book.step({ type: 'outcome-received', atMs: Math.max(fakeNowMs, outcome.body.at), outcome });
}

function refresh(book: ReputationTable, atMs = fakeNowMs) {
  return book.step({ type: 'timer-fired', atMs, timer: trustTimer });
}

const meanOf = (book: ReputationTable, agent: Did, capability = 'plan', nowMs = fakeNowMs) =>
  book.reputationOf(agent, capability, nowMs).mean;

describe('an outcome', () => {
  const context = { mesh: fakeMesh, nowMs: fakeNowMs, keys };
  const codeOf = (fields: Partial<OutcomeDraft>) => {
    const { bytes } = sealOutcome(draft(me, standInDid(2), 0, fields), keys);
    const result = decodeOutcome(bytes, {
      ...context,
      checkAuthority: (body) => (body.key ?? body.rater) as Did,
    });
    return result.ok ? 'accepted' : result.refusal.code;
  };

  test('is refused about oneself, from another mesh, too old, from the future, or contradicting itself', () => {
    expect(codeOf({})).toBe('accepted');
    expect(codeOf({ agent: me })).toBe('AMP-1603');
    expect(codeOf({ mesh: 'other' })).toBe('AMP-1105');
    expect(codeOf({ at: fakeNowMs - outcomeAgeMaxMs })).toBe('AMP-1602');
    expect(codeOf({ at: fakeNowMs + 60_001 })).toBe('AMP-1012');
    expect(codeOf({ isSchemaBreach: true, score: 0.5 })).toBe('AMP-1601');
    expect(codeOf({ isSchemaBreach: true })).toBe('accepted');
  });

  test('with a changed byte is refused', () => {
    const { bytes } = sealOutcome(draft(me, standInDid(2), 1), keys);
    const text = new TextDecoder().decode(bytes).replace('"score":1', '"score":0');
    const result = decodeOutcome(new TextEncoder().encode(text), { ...context, checkAuthority: () => me });
    expect(result.ok === false && result.refusal.code).toBe('AMP-1101');
  });

  test('of one task counts once', () => {
    const book = new ReputationTable({ trusted: [me] });
    const outcome = sealOutcome(draft(me, standInDid(2), 1), keys);
    const input: ReputationInput = { type: 'outcome-received', atMs: fakeNowMs, outcome };
    expect(book.step(input)[0]).toMatchObject({ type: 'persist' });
    expect(book.step(input)).toEqual([{ type: 'ignored', reason: 'duplicate' }]);
  });
});

describe('reputation', () => {
  test('of a newcomer is the documented prior, and moves with each outcome', () => {
    const book = new ReputationTable({ trusted: [me] });
    expect(meanOf(book, standInDid(2))).toBe(reputationDefaults.priorMean);
    take(book, me, standInDid(2), 1);
    expect(meanOf(book, standInDid(2))).toBeCloseTo(2 / 3, 12);
    take(book, me, standInDid(2), 0);
    expect(meanOf(book, standInDid(2))).toBeCloseTo(1 / 2, 12);
  });

  test('is kept for each capability, and carries over to others only as a prior', () => {
    const book = new ReputationTable({ trusted: [me] });
    for (let i = 0; i < 8; i++) take(book, me, standInDid(2), 1, { capability: 'code' });
    const [code, draw] = ['code', 'draw'].map((capability) => meanOf(book, standInDid(2), capability));
    expect(code).toBeGreaterThan(draw!);
    expect(draw).toBeGreaterThan(0.5);
  });

  test('halves its evidence once per half-life and returns to the prior', () => {
    const book = new ReputationTable({ trusted: [me], halfLifeMs: dayMs });
    for (let i = 0; i < 4; i++) take(book, me, standInDid(2), 1);
    expect(book.reputationOf(standInDid(2), 'plan', fakeNowMs).weight).toBeCloseTo(4, 9);
    expect(book.reputationOf(standInDid(2), 'plan', fakeNowMs + dayMs).weight).toBeCloseTo(2, 9);
    expect(meanOf(book, standInDid(2), 'plan', fakeNowMs + 30 * dayMs)).toBeCloseTo(0.5, 6);
  });

  test('does not depend on the order in which outcomes arrive', async () => {
    const outcome = fc.record({ score: fc.constantFrom(0, 0.5, 1), day: fc.nat(20), rater: fc.nat(3) });
    const property = fc.property(
      fc.array(outcome, { maxLength: 20, size: 'max' }),
      fc.nat(1_000),
      (outcomes, seed) => {
        const drafts = outcomes.map(({ score, day, rater }) =>
          sealOutcome(
            draft(standInDid(rater + 1), standInDid(9), score, { at: fakeNowMs - day * dayMs }),
            keys,
          ),
        );
        const shuffled = [...drafts].sort(
          (a, b) => (a.body.task > b.body.task ? 1 : -1) * ((seed % 2) * 2 - 1),
        );
        const means = [drafts, shuffled].map((order) => {
          const book = new ReputationTable({ trusted: [me] });
          for (const entry of order) book.step({ type: 'outcome-received', atMs: fakeNowMs, outcome: entry });
          refresh(book);
          return meanOf(book, standInDid(9));
        });
        expect(means[0]).toBeCloseTo(means[1]!, 9);
      },
    );
    await fc.assert(property, { numRuns: 150, seed: 5 });
  });

  test('changes no more from any number of fake raters than from two own outcomes', () => {
    const book = new ReputationTable({ trusted: [me] });
    for (let i = 0; i < 500; i++) take(book, standInDid(100 + i), standInDid(2), 1);
    refresh(book);
    const twoOwn = new ReputationTable({ trusted: [me] });
    take(twoOwn, me, standInDid(2), 1);
    take(twoOwn, me, standInDid(2), 1);
    expect(meanOf(book, standInDid(2))).toBeLessThanOrEqual(meanOf(twoOwn, standInDid(2)) + 1e-9);
  });

  test('trusts a rater with good work and accurate ratings, and not one with inaccurate ratings', () => {
    const book = new ReputationTable({ trusted: [me] });
    const honest = standInDid(10);
    const attacker = standInDid(11);
    const seen = standInDid(12);
    const unseen = standInDid(13);
    for (const rater of [honest, attacker]) for (let i = 0; i < 4; i++) take(book, me, rater, 1);
    for (let i = 0; i < 4; i++) take(book, me, seen, 0);
    for (let i = 0; i < 4; i++) take(book, honest, seen, 0);
    for (let i = 0; i < 4; i++) take(book, attacker, seen, 1);
    for (let i = 0; i < 4; i++) take(book, honest, unseen, 0);
    for (let i = 0; i < 4; i++) take(book, attacker, unseen, 1);
    refresh(book);
    expect(book.trustOf(honest)).toBeGreaterThan(0);
    expect(book.trustOf(attacker)).toBe(0);
    expect(meanOf(book, unseen)).toBeLessThan(0.5);
  });

  test('is the same after a restart from the persisted outcomes', () => {
    const book = new ReputationTable({ trusted: [me] });
    const outcomes = Array.from({ length: 60 }, (_, i) =>
      sealOutcome(
        draft(standInDid((i % 3) + 1), standInDid(4 + (i % 5)), i % 4 === 0 ? 0 : 1, {
          confidence: 0.9,
          at: fakeNowMs + i,
        }),
        keys,
      ),
    );
    for (const outcome of outcomes) book.step({ type: 'outcome-received', atMs: fakeNowMs + 99, outcome });
    refresh(book, fakeNowMs + 99);
    const again = new ReputationTable({ trusted: [me] });
    again.step({ type: 'load', atMs: fakeNowMs + 99, outcomes: [...outcomes].reverse() });
    for (let agent = 4; agent < 9; agent++) {
      expect(meanOf(again, standInDid(agent), 'plan', fakeNowMs + 99)).toBeCloseTo(
        meanOf(book, standInDid(agent), 'plan', fakeNowMs + 99),
        9,
      );
    }
    expect(again.outcomeCount).toBe(60);
  });

  test('forgets outcomes after 30 days, on disk too', () => {
    const book = new ReputationTable({ trusted: [me] });
    take(book, me, standInDid(2), 1);
    const gone = refresh(book, fakeNowMs + outcomeAgeMaxMs);
    expect(gone[0]).toMatchObject({ type: 'persist', value: null });
    expect(book.outcomeCount).toBe(0);
  });
});

describe('trust', () => {
  const edge = fc.record({
    from: fc.nat(6).map(String),
    to: fc.nat(6).map(String),
    weight: fc.integer({ min: -2, max: 5 }),
  });

  test('sums to at most one, is never negative, and does not depend on order', async () => {
    const property = fc.property(fc.array(edge, { maxLength: 30, size: 'max' }), (edges) => {
      const trust = computeTrust(edges, ['0', '1']);
      const again = computeTrust([...edges].reverse(), ['1', '0']);
      const values = [...trust.values()];
      expect(values.every((value) => value >= 0)).toBe(true);
      expect(values.reduce((sum, value) => sum + value, 0)).toBeCloseTo(1, 9);
      for (const [agent, value] of trust) expect(again.get(agent)).toBeCloseTo(value, 9);
    });
    await fc.assert(property, { numRuns: 300, seed: 6 });
  });

  test('is zero for agents that served no trusted agent', () => {
    const trust = computeTrust(
      [
        { from: 'x', to: 'y', weight: 9 },
        { from: 'a', to: 'b', weight: 1 },
      ],
      ['a'],
    );
    expect([...trust.keys()].sort()).toEqual(['a', 'b']);
  });
});

describe('calibration', () => {
  test('learns that an overconfident agent’s 0.95 means 0.2, and improves the Brier score', () => {
    const calibration = new ConfidenceCalibration(dayMs);
    for (let i = 0; i < 50; i++) calibration.learn(0.95, i % 5 === 0 ? 1 : 0, fakeNowMs);
    expect(calibration.calibrate(0.95, fakeNowMs)).toBeCloseTo(0.2, 1);
    const { raw, calibrated } = calibration.brier(fakeNowMs);
    expect(raw).toBeGreaterThan(0.6);
    expect(calibrated).toBeLessThan(0.25);
  });

  test('barely changes a calibrated agent’s confidence, and halves an unknown agent’s', () => {
    const calibration = new ConfidenceCalibration(dayMs);
    expect(calibration.calibrate(0.9, fakeNowMs)).toBeCloseTo(0.7, 9);
    for (let i = 0; i < 100; i++) calibration.learn(0.85, i % 20 < 17 ? 1 : 0, fakeNowMs);
    expect(calibration.calibrate(0.85, fakeNowMs)).toBeCloseTo(0.85, 1);
  });

  test('always answers between 0 and 1', async () => {
    const pair = fc.tuple(
      fc.double({ min: 0, max: 1, noNaN: true }),
      fc.double({ min: 0, max: 1, noNaN: true }),
    );
    const property = fc.property(
      fc.array(pair, { maxLength: 30, size: 'max' }),
      fc.double({ min: 0, max: 1, noNaN: true }),
      (pairs, raw) => {
        const calibration = new ConfidenceCalibration(dayMs, new ConfidenceCalibration(dayMs));
        for (const [claim, score] of pairs) calibration.learn(claim, score, fakeNowMs);
        const value = calibration.calibrate(raw, fakeNowMs);
        expect(value >= 0 && value <= 1).toBe(true);
      },
    );
    await fc.assert(property, { numRuns: 200, seed: 8 });
  });
});

describe('affinity', () => {
  test('grows with success, falls with failure, and fades to neutral', () => {
    const book = new ReputationTable({ trusted: [me], halfLifeMs: dayMs });
    expect(book.affinityOf(me, standInDid(2), fakeNowMs)).toBe(0.5);
    take(book, me, standInDid(2), 1);
    take(book, me, standInDid(3), 0);
    expect(book.affinityOf(me, standInDid(2), fakeNowMs)).toBeCloseTo(0.6, 9);
    expect(book.affinityOf(me, standInDid(3), fakeNowMs)).toBeCloseTo(0.4, 9);
    expect(book.affinityOf(me, standInDid(2), fakeNowMs + dayMs)).toBeCloseTo(0.55, 9);
  });
});

test('a store with more outcomes than the limit opens completely, and new outcomes replace the oldest', () => {
  const book = new ReputationTable({ trusted: [me] });
  const count = reputationDefaults.outcomesPerPairMax + 10;
  const outcomes = Array.from({ length: count }, (_, n) =>
    sealOutcome(draft(me, standInDid(2), 1, { at: fakeNowMs - count + n }), keys),
  );
  expect(book.step({ type: 'load', outcomes, atMs: fakeNowMs }).map(({ type }) => type)).not.toContain(
    'persist',
  );
  expect(take(book, me, standInDid(2), 1)).toContainEqual(
    expect.objectContaining({ key: outcomes[0]!.id, value: null }),
  );
  expect(book.outcomeCount).toBe(count);
  expect(book.step({ type: 'outcome-received', outcome: outcomes[0]!, atMs: fakeNowMs })).toMatchObject([
    { reason: 'old' },
  ]);
});

describe('a rater that the node trusts', () => {
  const worker = standInDid(2);
  const trust = (book: ReputationTable, rater: Did) =>
    book.step({ type: 'trusted-added', trusted: [rater], atMs: fakeNowMs });

  test('is forgotten with its last outcome', () => {
    const book = new ReputationTable({ trusted: [me] });
    const early = standInDid(3);
    const late = standInDid(4);
    for (const rater of [early, late]) trust(book, rater);
    take(book, early, worker, 1);
    take(book, late, worker, 1, { at: fakeNowMs + dayMs });

    refresh(book, fakeNowMs + outcomeAgeMaxMs);
    expect([me, early, late].map((rater) => book.trustOf(rater))).toEqual([1, 0, 1]);
  });

  test.each([
    { count: 10, isAtOnce: true },
    { count: 100, isAtOnce: false },
  ])('passes its trust on among $count others, at once: $isAtOnce', ({ count, isAtOnce }) => {
    const book = new ReputationTable({ trusted: [] });
    for (let at = 0; at < count; at++) trust(book, standInDid(10 + at));
    for (let at = 0; at < 10; at++) take(book, me, worker, 1);

    trust(book, me);
    expect(book.trustOf(me)).toBe(1);
    expect(book.trustOf(worker) > 0).toBe(isAtOnce);
    refresh(book);
    expect(book.trustOf(worker)).toBeGreaterThan(0);
  });
});
