import { expect, test } from 'vitest';
import { assignParts, type Bid, type Capacity, type Pair, trustOf } from '../../../protocol/auction/index.ts';
import table from '../../../python/tests/assignments.json' with { type: 'json' };
import { createRandom } from '../../../sim/clock/random.ts';
import { range, sum } from './workload.ts';

type BriefBid = Pick<Bid, 'bidder' | 'confidence'> & Partial<Bid & Capacity>;

interface Row {
  readonly name: string;
  readonly lots: readonly { readonly count?: number; readonly bids: readonly BriefBid[] }[];
  readonly members?: Readonly<Record<string, number>>;
  readonly pairs?: readonly Pair[];
  readonly leftMs?: number;
  readonly awards: readonly string[];
}

function toBid(brief: BriefBid): Bid {
  const whole = { ...table.defaults, ...brief };
  return { ...whole, pool: brief.bidder, capacity: whole };
}

function assign({ lots, members = {}, pairs = [], leftMs = 60_000 }: Omit<Row, 'name' | 'awards'>) {
  return assignParts({
    lots: lots.map(({ count = 1, bids }) => ({ count, bids: bids.map(toBid) })),
    members: new Map(Object.entries(members)),
    pairs,
    leftMs,
  });
}

test.each(table.rows as Row[])('$name', (row) => {
  const awards = assign(row).map(({ lot, winner, because, backups }) =>
    [lot, winner.bidder, because, ...backups.map(({ bidder }) => bidder)].join(' '),
  );
  expect(awards).toEqual(row.awards);
});

test('random bids reach 95 % of the best one-to-one assignment', () => {
  const next = createRandom(101);
  const findBest = ([row, ...rest]: number[][], free: number[]): number =>
    row === undefined
      ? 0
      : Math.max(
          ...free.map(
            (at) =>
              row[at]! +
              findBest(
                rest,
                free.filter((slot) => slot !== at),
              ),
          ),
        );

  const shares = range(200, () => {
    const rows = range(5, () => range(6, () => 0.1 + 0.9 * next()));
    const awards = assign({
      lots: rows.map((row) => ({ bids: row.map((confidence, at) => ({ bidder: `${at}`, confidence })) })),
    });
    return sum(awards.map(({ winner }) => winner.confidence)) / findBest(rows, range(6, Number));
  });
  expect(sum(shares) / shares.length).toBeGreaterThan(0.95);
});

test.each([
  ['a stranger', 0, 0, undefined, 0.5],
  ['twenty wins', 20, 0, undefined, 0.5],
  ['one failure', 0, 1, undefined, 0.25],
  ['one failure in a hundred', 99, 1, undefined, 0.5],
  ['twenty ratings of 0.6', 12, 8, undefined, 0.3095],
  ['a rated quality of 0.9', 20, 0, 0.9, 0.9],
  ['that quality and a failure', 0, 1, 0.9, 0.45],
])('the trust of %s', (_, good, bad, rated, trust) => {
  const weight = good + bad;
  expect(trustOf({ mean: (good + 1) / (weight + 2), weight, rated })).toBeCloseTo(trust, 3);
});
