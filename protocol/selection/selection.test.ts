import { describe, expect, test } from 'vitest';
import { createRandom } from '../../sim/clock/random.ts';
import {
  type BidFacts,
  type Choices,
  chooseAgents,
  countVote,
  estimateConfidence,
  type JudgedQuestion,
  listNextVoters,
  type Quality,
  type SelectionRules,
  tallyReplies,
  unknownQuality,
} from './index.ts';

const bid = (name: string, more: Partial<BidFacts> = {}): BidFacts => ({
  name,
  match: 0.1,
  price: 0,
  load: 0,
  reads: 0,
  ...more,
});
const proven = (mean: number, evidence = 300): Quality => ({
  mean,
  overall: mean,
  evidence,
  proof: evidence,
});

/** How many of 1,000 different requests each bidder leads. */
function countLeads(bids: readonly BidFacts[], qualities = bids.map(() => unknownQuality)): number[] {
  const counts = bids.map(() => 0);
  for (let at = 0; at < 1_000; at++) {
    counts[chooseAgents({ request: `Question ${at}`, bids, qualities, listJudged: () => [] }).order[0]!]! +=
      1;
  }
  return counts;
}

describe('the selection policy', () => {
  test('breaks ties fairly, whatever the names', () => {
    for (const count of countLeads(['aaa', 'aab', 'mmm', 'zzz'].map((name) => bid(name)))) {
      expect(Math.abs(count - 250)).toBeLessThan(50);
    }
  });

  test('without evidence follows the match, and then price and load', () => {
    expect(countLeads([bid('a'), bid('b', { match: 0.12 })])).toEqual([0, 1_000]);
    expect(countLeads([bid('a', { price: 2 }), bid('b', { price: 1 })])).toEqual([0, 1_000]);
    expect(countLeads([bid('a', { load: 1 }), bid('b')])).toEqual([0, 1_000]);
  });

  test('prefers a better record to a slightly better match, but not to a specialist', () => {
    const qualities = [proven(0.7), proven(0.4)];
    expect(countLeads([bid('a', { match: 0 }), bid('b', { match: 0.15 })], qualities)).toEqual([1_000, 0]);
    expect(countLeads([bid('a', { match: 0 }), bid('b', { match: 0.8 })], qualities)).toEqual([0, 1_000]);
  });

  test('tries a newcomer now and then, however good its rival is', () => {
    const [, tried] = countLeads([bid('old'), bid('new')], [proven(0.95), unknownQuality]);
    expect(tried).toBeGreaterThan(20);
    expect(tried).toBeLessThan(100);
  });

  test('can be replaced, and an invalid replacement is an error', () => {
    const input = {
      request: '',
      bids: [bid('a', { price: 1 }), bid('b', { price: 9 })],
      qualities: [unknownQuality, unknownQuality],
      listJudged: () => [],
    };
    const choose = (rules: SelectionRules, vote?: 'auto') => chooseAgents({ ...input, vote }, rules).order;
    expect(choose({ select: (all) => all.map(({ price }) => price) })).toEqual([1, 0]);
    expect(() => choose({ select: () => [Number.NaN, 1] })).toThrow('AMP-2405');
    expect(() => choose({ vote: () => ({ order: [0, 0], weights: [1, 1] }) }, 'auto')).toThrow('AMP-2405');
  });
});

/** Plans a vote from 300 judged questions, and plays it on 2,000 more. Answer 0 is right. */
function playVotes(bids: readonly BidFacts[], draw: (random: () => number) => number[]) {
  const random = createRandom(7);
  const known = Array.from({ length: 300 }, () => draw(random));
  const qualities = bids.map((_, at) =>
    proven(known.filter((answers) => answers[at] === 0).length / known.length),
  );
  const listJudged = (positions: readonly number[]) =>
    known.map((all): JudgedQuestion => {
      const answers = positions.map((at) => all[at]!);
      return { weight: 1, answers, scores: answers.map((answer) => Number(answer === 0)) };
    });
  const { order, voting } = chooseAgents({ request: '', bids, qualities, vote: 'auto', listJudged });
  const played = Array.from({ length: 2_000 }, () => {
    const answers = draw(random);
    const choices: Choices[number][] = order.map(() => undefined);
    for (
      let next = listNextVoters(voting!, choices);
      next.length > 0;
      next = listNextVoters(voting!, choices)
    ) {
      for (const place of next) choices[place] = answers[order[place]!];
    }
    const asked = order.filter((_, place) => choices[place] !== undefined);
    return {
      right: Number(countVote(voting!.weights, choices).winner === 0),
      confidence: estimateConfidence(voting!, choices)!,
      calls: asked.length,
      cost: asked.reduce((sum, at) => sum + bids[at]!.price, 0),
    };
  });
  const mean = (key: keyof (typeof played)[number], some = played) =>
    some.reduce((sum, round) => sum + round[key], 0) / some.length;
  return { played, mean };
}

const answer = (random: () => number, share: number) => (random() < share ? 0 : 1 + Math.floor(random() * 3));

describe('an adaptive vote', () => {
  test('is less confident if a voter gave no answer than if that voter was not needed', () => {
    const calibration = { base: 0, perSupport: 1, perDissent: -1, isProven: [true, true, true] };
    const plan = { weights: [100, 100, 100], calibration };
    expect(estimateConfidence(plan, [0, 0, null])).toBeLessThan(estimateConfidence(plan, [0, 0, undefined])!);
  });

  test('of equal agents beats each of them, stops early, and knows when it is right', () => {
    const bids = [...'abcdefg'].map((name) => bid(name));
    const { played, mean } = playVotes(bids, (random) => bids.map(() => answer(random, 0.55)));
    expect(mean('right')).toBeGreaterThan(0.75);
    expect(mean('calls')).toBeLessThan(5.5);
    for (const isSure of [true, false]) {
      const some = played.filter(({ confidence }) => confidence >= 0.8 === isSure);
      expect(Math.abs(mean('confidence', some) - mean('right', some))).toBeLessThan(0.08);
    }
  });

  test('does not let three agents that err together outvote a strong one', () => {
    const { mean } = playVotes(
      [...'abcd'].map((name) => bid(name)),
      (random) => {
        const weak = answer(random, 0.5);
        return [weak, weak, weak, answer(random, 0.8)];
      },
    );
    expect(mean('right')).toBeGreaterThan(0.77);
    expect(mean('calls')).toBeLessThan(1.5);
  });

  test('does not let copies of a weak model outvote a strong one that only ratings have proven', () => {
    const bids = [
      ...[...'abc'].map((name) => bid(name, { model: 'weak' })),
      bid('strong', { model: 'strong' }),
    ];
    const qualities = [unknownQuality, unknownQuality, proven(0.45, 20), proven(0.8, 20)];
    const { order, voting } = chooseAgents({
      request: '',
      bids,
      qualities,
      vote: 'auto',
      listJudged: () => [],
    });
    expect(
      countVote(
        voting!.weights,
        order.map((at) => Number(at === 3)),
      ).winner,
    ).toBe(1);
  });

  test('asks a dear agent only when the cheap ones disagree', () => {
    const bids = [bid('dear', { price: 15 }), bid('a', { price: 1 }), bid('b', { price: 1 })];
    const { mean } = playVotes(bids, (random) => [0.8, 0.75, 0.75].map((share) => answer(random, share)));
    expect(mean('right')).toBeGreaterThan(0.8);
    expect(mean('cost')).toBeLessThan(0.6 * 15);
  });

  test('without a record is a majority that stops early, and has no confidence', () => {
    const bids = [...'abcde'].map((name) => bid(name));
    const { voting } = chooseAgents({
      request: '',
      bids,
      qualities: bids.map(() => unknownQuality),
      vote: 'auto',
      listJudged: () => [],
    });
    const tally = (...replies: (string | null)[]) =>
      tallyReplies(
        voting!,
        { text: '?' },
        bids.map((_, at) => replies[at]),
      );
    expect(tally().next).toEqual([0, 1, 2]);
    expect(tally('7', '7', '7')).toMatchObject({ next: [], confidence: undefined, needsReading: false });
    expect(tally('7', '8', '7').next).toEqual([3]);
    expect(tally('7', null, '7').next).toEqual([3]);
    expect(tally('7', '8', '7', '8', '9')).toMatchObject({ next: [], isTied: true, needsReading: false });
    expect(tally('It is Rome', 'Rome, of course', 'Milan', 'Turin', 'Bari').needsReading).toBe(true);
  });
});
