/** Parts that start without a ticket. Python replays the same table. */
import { expect, test } from 'vitest';
import { defineAgent, defineSkill } from '../../../client.ts';
import { BidBook } from '../../../protocol/auction/bid-book.ts';
import { TicketBook } from '../../../protocol/auction/ticket-book.ts';
import rows from '../../../python/tests/first_parts.json' with { type: 'json' };
import { testMesh } from '../../../testing/index.ts';
import { pause } from '../../node/liveness/scene.ts';
import { bid, part, places, times } from './rules/inputs.ts';
import { range } from './workload.ts';

const saw = defineSkill({ name: 'saw', description: 'Saws a plank' });
const job = { goal: 'Build a shelf', parts: { plank: saw.with('oak') } };

function open(placeCount: number, freeCount = placeCount, takesAtOnce = true) {
  const bids = new BidBook({ ...times, parts: [part('p')] });
  bids.apply(bid('a', { capacity: { ...places(placeCount), freeCount }, takesAtOnce }), 0);
  return { book: new TicketBook(bids, 0), offer: bids.offersFor('saw').get('a')! };
}

test.for(rows)('$name', ({ placeCount, freeCount, takesAtOnce, hasPartLeft, ageMs = 0, startCount }) => {
  const { book, offer } = open(placeCount, freeCount, takesAtOnce);
  if (hasPartLeft) book.vacate(offer);

  const ids = range(placeCount, () => book.occupy(offer, ageMs)).filter((id) => id !== undefined);
  expect(ids).toEqual(range(startCount, (at) => at));
});

test('a bidder that had no place for such a part gets a ticket at once', () => {
  const { book, offer } = open(4);
  book.noteMiss(offer, book.occupy(offer, 0)!, 10);

  const demands = new Map([[offer, { count: 1, expected: 1 }]]);
  expect(book.adjust(demands, new Set(['saw']), 10)).toMatchObject([{ type: 'take-ticket', holdMs: 2_000 }]);
});

test.for([
  [4, 2],
  [1, 3],
] as const)('an idle winner with %i places takes %i round trips', ([concurrency, count]) =>
  testMesh({ nodes: 2, roundTripMs: 100 }, async ({ user, startOn }) => {
    await startOn(1, defineAgent({ name: 'ada', concurrency, skills: [saw.handle(() => 'sawn')] }));
    await user.formCoalition(job);

    const startedAt = Date.now();
    await user.formCoalition(job);
    expect(Math.round((Date.now() - startedAt) / 100)).toBe(count);
  }),
);

test('in a race for the same places, each part runs once, and the losers go to the next bidder', () =>
  testMesh({ nodes: 3, roundTripMs: 100 }, async ({ user, startOn }) => {
    const runs: string[] = [];
    const sawing = saw.handle(async (_, { name }) => {
      runs.push(name);
      await pause(60_000);
      return 'sawn';
    });
    await startOn(1, defineAgent({ name: 'ada', concurrency: 4, skills: [sawing], onBid: () => 0.9 }));
    await startOn(2, defineAgent({ name: 'bo', concurrency: 4, skills: [sawing], onBid: () => 0.85 }));

    const teams = Promise.all(range(8, () => user.formCoalition({ ...job, timeoutMs: 200_000 })));
    await pause(1_500);
    expect(runs.toSorted()).toEqual([...Array(4).fill('ada'), ...Array(4).fill('bo')]);
    await teams;
    expect(runs).toHaveLength(8);
  }));
