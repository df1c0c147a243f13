/** Whom the timeline credits with a message, and which repetitions it hides. */
import { expect, test } from 'vitest';
import { createSpaceDescriber } from '../../../protocol/timeline/describe-spaces.ts';
import { describeWork } from '../../../protocol/timeline/describe-work.ts';
import { partial } from '../../harness/partial.ts';

const names = { a: 'ann', b: 'ben', c: 'cy' };

/** Ann has stated the goal. */
function describeAfterGoal(...events: object[]) {
  const describeEvent = createSpaceDescriber();
  const goal = { message: 'goal', space: 's', type: 'broadcast', from: 'a', excerpt: 'Ship it', names };
  describeEvent(partial(goal));

  return events.flatMap((fields, message) => describeEvent(partial({ ...goal, message, ...fields })));
}

test('only the requester’s repetition of its goal is hidden', () => {
  expect(describeAfterGoal({ from: 'b' }, { excerpt: 'Test it' }, {})).toMatchObject([
    { who: 'ben' },
    { who: 'ann', detail: 'Test it' },
  ]);
});

test('a result that the requester has posted is credited to its worker, and names both', () => {
  expect(describeAfterGoal({ type: 'proposal', postedFor: 'b' })).toMatchObject([
    { who: 'ben', what: expect.stringContaining('ann') },
  ]);
});

test('no other member can post in a worker’s name', () => {
  expect(describeAfterGoal({ type: 'proposal', from: 'c', postedFor: 'b' })).toMatchObject([{ who: 'cy' }]);
});

test.for([
  ['refused', 'ann'],
  [undefined, 'ben'],
])('a part that returns with the cause %s is a step of %s', ([cause, who]) => {
  expect(describeWork(partial({ step: 'return', agent: 'a', worker: 'b', cause, names }))).toMatchObject([
    { who },
  ]);
});
