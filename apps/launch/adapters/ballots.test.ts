import { expect, test } from 'vitest';
import { readVote } from './ballots.ts';

const ballot = (rule: string) => ({ question: 'Which?', options: ['Redis', 'none', '- 5'], rule });

test.each([
  ['redis\r\nIt is fast.', 'majority', { choice: ['Redis'], opinion: 'It is fast.' }],
  ['- 5', 'majority', { choice: ['- 5'] }],
  ['- none\n- Redis\nCheaper.', 'ranked', { choice: ['none', 'Redis'], opinion: 'Cheaper.' }],
  [{ choice: 'none', opinion: 'Cheaper.' }, 'majority', { choice: ['none'], opinion: 'Cheaper.' }],
  ['Abstain', 'majority', { choice: [] }],
  ['', 'majority', { choice: [] }],
])('the reply %j is a vote under the rule %s', (reply, rule, vote) => {
  expect(readVote(reply, ballot(rule))).toEqual(vote);
});

test.each(['Not Redis', { words: 3 }])('the reply %j is not guessed to be an option', (reply) => {
  expect(() => readVote(reply, ballot('majority'))).toThrow('AMP-1855');
});
