/** How the lower-level coalitions and contracts weigh bids. */
import { expect, test } from 'vitest';
import type { HealthByWorker } from '../../../client/connection/index.ts';
import { readPromisedMs, weighHealth } from '../../../client/patterns/bidder-health.ts';
import { modestCost } from '../../../client/work/own-offer.ts';
import type { Did, MessageId, Sha256 } from '../../../protocol/brand.ts';
import { nothing } from '../../../protocol/budget/index.ts';
import { rankCoordinators } from '../../../protocol/coalition/choose-coordinator.ts';
import { chooseTeam } from '../../../protocol/coalition/choose-team.ts';
import { type AskerCandidate, dealItems } from '../../../protocol/coalition/index.ts';
import { createItemAwards, returnsPerItemMax } from '../../../protocol/coalition/item-awards.ts';
import { canReplace, findVacantItem, mustMakeWay } from '../../../protocol/coalition/substitutes.ts';
import { allocateTasks } from '../../../protocol/contract-net/allocate-tasks.ts';
import { rankBids, scoreBy } from '../../../protocol/contract-net/choose-winner.ts';
import type { BidOffer, Cfp } from '../../../protocol/contract-net/index.ts';
import { createRandom } from '../../../sim/clock/random.ts';
import { range, sum } from '../workload.ts';

const price = (moneyMicros: number) => ({ ...nothing, moneyMicros });

function candidate(
  name: string,
  qualities: Record<string, number>,
  more: Partial<AskerCandidate> = {},
): AskerCandidate {
  return { agent: name as Did, qualities, cost: price(5), context: 0, reputation: 0.5, ...more };
}

test('the chosen team is the best of all that cover the skills within the limits', () => {
  const next = createRandom(7);
  const skills = ['x', 'y', 'z'];
  const bestIn = (team: readonly Pick<AskerCandidate, 'qualities'>[], skill: string) =>
    Math.max(0, ...team.map(({ qualities }) => qualities[skill]!));

  for (let round = 0; round < 150; round++) {
    const candidates = range(7, (at) => {
      const qualities = Object.fromEntries(skills.map((skill) => [skill, Math.max(0, 2 * next() - 1)]));
      return candidate(`${at}`, qualities, { cost: price(Math.ceil(7 * next())), bonus: next() / 5 });
    });
    const sizeMax = 1 + (round % 4);
    const required = round % 3 === 0 ? [candidates[0]!.agent] : [];
    const values = range(128, (mask) => candidates.filter((_, at) => mask & (1 << at)))
      .filter((team) => team.length <= sizeMax && sum(team.map(({ cost }) => cost.moneyMicros)) <= 10)
      .filter(
        (team) =>
          skills.every((skill) => bestIn(team, skill) > 0) &&
          required.every((agent) => team[0]!.agent === agent),
      )
      .map(
        (team) =>
          2 * bestIn(team, 'x') +
          bestIn(team, 'y') +
          bestIn(team, 'z') +
          sum(team.map(({ bonus = 0 }) => bonus)),
      );

    const choice = chooseTeam({
      skills,
      weights: { x: 2 },
      budget: { moneyMicros: 10 },
      sizeMax,
      candidates,
      required,
    });
    expect(choice).toMatchObject({ found: values.length > 0, isExact: true });
    if (!choice.found) continue;
    expect(choice.value).toBeCloseTo(Math.max(...values), 9);
    expect(candidates[Number(choice.assignment.y)]!.qualities.y).toBe(bestIn(choice.members, 'y'));
  }
});

test('a skill that is offered only above the budget is missing', () => {
  const candidates = [candidate('a', { x: 1 }), candidate('b', { y: 1 }, { cost: price(6) })];
  expect(
    chooseTeam({ skills: ['x', 'y'], budget: { moneyMicros: 5 }, sizeMax: 2, candidates }),
  ).toMatchObject({ missing: ['y'] });
});

test.each([
  [0.41, 'b'],
  [0.39, 'a'],
])("an item halves its winner's next bid of 0.8, so against %d, %s wins", (x, winner) => {
  expect(dealItems([candidate('b', { x }), candidate('a', { x: 0.8, y: 0.6 })], ['x', 'y', 'z'])).toEqual([
    winner,
    'a',
    undefined,
  ]);
});

test('context and reputation count equally for the coordinator, and then the name', () => {
  const rows = [
    ['c', 1, 0],
    ['b', 0, 1],
    ['a', 1, 0],
    ['d', 0.6, 0.6],
  ] as const;
  expect(
    rankCoordinators(rows.map(([name, context, reputation]) => candidate(name, {}, { context, reputation }))),
  ).toEqual(['d', 'a', 'b', 'c']);
});

test('returned results count against their holder, and not against the next one', () => {
  const awards = createItemAwards({ items: {}, awardCount: 0 });
  const known = awards.of('task' as MessageId);
  awards.award(known, 'a' as Did, 1, false);
  known.returns = returnsPerItemMax + 1;

  awards.award(known, 'a' as Did, 1, false);
  expect(awards.isOverdue(known, 0, 500)).toBe(true);

  awards.award(known, 'b' as Did, 1, false);
  expect(awards.isOverdue(known, 0, 500)).toBe(false);
});

test('an item goes to the least busy able member, then to the most reputable, and not to one that failed', () => {
  const awards = createItemAwards({ items: {}, awardCount: 0 });
  const items = range(4, (at) => ({ task: `${at}` as MessageId, skill: 'x' }));
  const members = ['a', 'b', 'c'].map((name, at) => ({
    agent: name as Did,
    skills: [at < 2 ? 'x' : 'y'],
    context: 0,
    reputation: at / 2,
  }));
  awards.of(items[3]!.task).avoid.push('a' as Did);
  for (const { task } of items)
    awards.award(awards.of(task), awards.chooseHolder(task, items, members)!, 2, false);

  const known = awards.open(items).map((item) => item.known);
  expect(known.map(({ holder, fencing }) => `${holder} ${fencing}`)).toEqual([
    'b 20001',
    'a 20002',
    'b 20003',
    'b 20004',
  ]);
  expect([100, 599, 600].map((atMs) => awards.isOverdue(known[0]!, atMs, 500))).toEqual([false, false, true]);
});

test('a member makes way only for an affordable bidder that has neither left nor refused', () => {
  const team = {
    items: [
      { skill: 'done', holder: 'a', accepted: {} },
      { skill: 'x', holder: 'a' },
    ],
    seats: [
      { member: { agent: 'a', skills: ['x'] } },
      { member: { agent: 'b', skills: ['x'] }, status: 'gone' },
    ],
    candidates: ['a', 'b', 'c'].map((name) => candidate(name, { x: 1 })),
    refused: [],
  } as unknown as Parameters<typeof canReplace>[0];
  const seat = team.seats[0]!;
  const item = team.items[1]!;

  expect(findVacantItem(team, seat)).toBe(item);
  expect([canReplace(team, seat), canReplace({ ...team, refused: ['c' as Did] }, seat)]).toEqual([
    true,
    false,
  ]);
  expect([5, 4].map((moneyMicros) => mustMakeWay(team, item, { moneyMicros }))).toEqual([true, false]);
  expect(mustMakeWay({ ...team, items: [item, { ...item }] }, item, {})).toBe(false);
});

test.each<[string | undefined, Partial<AskerCandidate>, string, number]>([
  ['failing', { cost: price(4) }, 'price', 0.0004],
  ['slow', { cost: price(4) }, 'price', 0.4],
  ['slow', { reputation: 0.9 }, 'price', 0.0004],
  ['slow', { reputation: 0.61 }, 'judge', 0.4],
  ['slow', { reputation: 0.59, cost: price(4) }, 'judge', 0.0004],
  [undefined, { reputation: 0.25 }, 'price', 0.8],
  [undefined, { reputation: 0.25 }, 'judge', 0.4],
])(
  'a bid of 0.4 from a bidder reported as %s, with %j and a %s, counts as %d',
  (reason, more, preference, quality) => {
    const health = new Map([['a', { reason }]]) as unknown as HealthByWorker;
    const candidates = [candidate('a', { x: 0.4 }, more), candidate('b', { x: 0.3 })];
    const { weighed } = weighHealth(candidates, health, {
      isPriced: preference === 'price',
      isJudged: preference === 'judge',
    });
    expect(weighed.map(({ qualities }) => qualities.x)).toEqual([expect.closeTo(quality, 6), 0.3]);
  },
);

test('a default bid asks for an equal share of the budget, and nearly all the time is no promise', () => {
  const call = { content: '', skills: [], ceiling: { tokens: 101 }, workMs: 700 };
  expect(modestCost(call)).toEqual({ tokens: 101, moneyMicros: 1_000_000, timeMs: 700 });
  expect(modestCost({ ...call, team: 2 })).toMatchObject({ tokens: 50, timeMs: 0 });
  expect([899, 900].map((timeMs) => readPromisedMs(timeMs, 1_000))).toEqual([899, 0]);
});

const callBy = (rule: string) =>
  ({
    skills: ['x', 'y'],
    ceiling: { tokens: 10 },
    minConfidence: 0.5,
    criteria: { rule, weights: { cost: 1, time: 2, quality: 3 } },
  }) as unknown as Cfp;

function bid(name: string, more: Partial<BidOffer> = {}, reputation = 0.5) {
  const offer = {
    cost: { tokens: 10, moneyMicros: 100, timeMs: 1_000 },
    quality: 0.8,
    confidence: 0.5,
    skills: ['x', 'y'],
    ...more,
  };
  return { bidder: name as Did, hash: name as Sha256, offer, reputation };
}

test.each([
  ['cost', 0.7],
  ['time', 0.9],
  ['quality', 0.2],
  ['weighted', 3.1],
])('by the rule %s, a cheap and quick bid scores %d', (rule, score) => {
  const cheap = bid('a', { cost: { tokens: 2, moneyMicros: 40, timeMs: 100 } });
  expect(scoreBy(callBy(rule), [cheap, bid('b')])(cheap)).toBeCloseTo(score, 6);
});

test('a contract skips unfit bids, and breaks ties by reputation and hash', () => {
  const unfit = [{ confidence: 0.49 }, { skills: ['x'] }, { cost: { ...nothing, tokens: 11 } }].map((more) =>
    bid('unfit', more),
  );
  expect(
    rankBids(callBy('cost'), [...unfit, bid('b'), bid('a'), bid('c', {}, 0.6)]).map(({ bidder }) => bidder),
  ).toEqual(['c', 'a', 'b']);
});

test.each([
  [[1, 1], [0, 1, undefined], 15],
  [[2, 1], [0, 0, 1], 18],
])('with the capacities %j, tasks go to %j for the best total', (capacities, agents, value) => {
  expect(
    allocateTasks(
      [
        [8, 0],
        [9, 7],
        [0, 1],
      ],
      capacities,
    ),
  ).toEqual({ agents, value, valueMax: expect.closeTo(value, 1) });
});
