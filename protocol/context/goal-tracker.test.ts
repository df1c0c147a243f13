import { expect, test } from 'vitest';
import { createRandom } from '../../sim/clock/random.ts';
import { viewJob } from '../job/job-view.ts';
import type { Envelope } from '../messages.ts';
import { GoalTracker } from './goal-tracker.ts';

function makeEntry(at: number, random: () => number): Envelope {
  const pick = <Item>(...items: Item[]) => items[Math.floor(random() * items.length)]!;
  const earlier = () => `${at - pick(1, 2, 3)}`;
  const body = pick<object>(
    { type: 'broadcast', query: `Goal ${at}`, requirements: pick([], [{ id: 'r', text: 'A plan' }]) },
    { type: 'proposal' },
    { type: 'proposal', meets: ['r'] },
    { type: 'revise', supersedes: earlier(), concern: pick(undefined, earlier()) },
    { type: 'review', of: earlier(), verdict: pick('accept', 'accept', 'change') },
    { type: 'concern', severity: 'must', parent: earlier() },
    { type: 'answer', parent: earlier() },
  );
  return {
    id: `${at}`,
    at,
    from: pick('a', 'b'),
    content: 'We meet on Friday.',
    ...body,
  } as unknown as Envelope;
}

test('the tracked goal and requirements equal those of the whole view', () => {
  const random = createRandom(1);
  const states = new Set<string | undefined>();
  for (let run = 0; run < 100; run++) {
    const tracker = new GoalTracker();
    const entries: Envelope[] = [];
    for (let at = 0; at < 30; at++) {
      entries.push(makeEntry(at, random));
      tracker.add(entries[at]!);

      const { goal, requirements } = viewJob(entries);
      expect([tracker.view.goal, tracker.view.requirements]).toEqual([goal, requirements]);
      states.add(requirements[0]?.state);
    }
  }
  expect(states).toContain('met');
});
