/** The rules by which ratings recover. `passing-faults.system.test.ts` shows their effect on awards. */
import { expect, test } from 'vitest';
import { GradeBook } from '../../../discovery/learning/grade-book.ts';
import { ownNode } from '../../../discovery/learning/quality.ts';
import { writeRatedTask } from '../../../protocol/selection/index.ts';
import { partial } from '../../harness/partial.ts';

const task = writeRatedTask({ kind: 'skill', name: 'solve', environment: '' });
const newcomer = { evidence: 0, overall: 0.5 };

/** A worker gets so many right and then so many wrong ratings from a rater, which is the requester `me` by default. */
type Ratings = readonly [worker: 'a' | 'b', right: number, wrong: number, rater?: string, node?: string];

/** Returns the quality of `a` in an auction of `me`. */
function assess(...all: readonly Ratings[]) {
  const book = new GradeBook();
  let at = 0;
  for (const [agent, right, wrong, rater = 'me', node = ownNode] of all) {
    for (const score of [...Array(right).fill(1), ...Array(wrong).fill(0)]) {
      const job = {
        source: 'rating',
        at: ++at,
        rater,
        node,
        task,
        subject: undefined,
        topic: () => undefined,
      } as const;
      book.add(job, partial({ source: 'rating', members: [{ agent, score }] }));
    }
  }
  return book.assessBidders([`a#${task}`, `b#${task}`], undefined, at, (rater) => rater === 'me')[0]!;
}

test.for<[string, boolean, ...Ratings[]]>([
  ['a good past and a pause', true, ['a', 30, 8], ['b', 26, 14]],
  ['a shorter pause', false, ['a', 30, 8], ['b', 26, 13]],
  ['five right results', true, ['a', 5, 8], ['b', 26, 14]],
  ['four right results', false, ['a', 4, 8], ['b', 26, 14]],
  ['a past that was worse than its rival', false, ['a', 0, 5], ['a', 10, 8], ['b', 38, 2]],
  ['a past that only another node praises', false, ['a', 30, 0, 'far', 'far'], ['a', 0, 8], ['b', 26, 14]],
  ['two wrong results after its pause', false, ['a', 30, 8], ['b', 26, 14], ['a', 0, 2]],
  ['a second pause after those', true, ['a', 30, 8], ['b', 26, 14], ['a', 0, 2], ['b', 26, 14]],
])('a bidder with %s starts afresh: %s', ([, isFresh, ...ratings]) => {
  expect(assess(...ratings).evidence === newcomer.evidence).toBe(isFresh);
});

test('right results after a pause count without the outage', () => {
  expect(assess(['a', 30, 20], ['b', 26, 14], ['a', 6, 0]).overall).toBeCloseTo(8 / 10);
});

test.for<[string, number, ...Ratings[]]>([
  ['agrees', 50, ['a', 20, 0], ['a', 30, 0, 'other']],
  ['contradicts it', 20, ['a', 20, 0], ['a', 0, 3, 'other']],
  [
    'contradicts it about another bidder',
    2,
    ['a', 0, 2],
    ['b', 20, 0],
    ['b', 0, 9, 'other'],
    ['a', 30, 0, 'other'],
  ],
  ['contradicts only a few own ratings', 37, ['a', 0, 7], ['a', 30, 0, 'other']],
  [
    'is one of many that contradict it',
    20,
    ['a', 20, 0],
    ...[...'stuvwxyz'].map((rater): Ratings => ['a', 0, 1, rater]),
  ],
])('beside a rater that %s, the requester counts %i ratings', ([, count, ...ratings]) => {
  expect(assess(...ratings).evidence).toBeCloseTo(count);
});
