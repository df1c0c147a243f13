import { expect, test } from 'vitest';
import type { Did } from '../../../protocol/brand.ts';
import { describeGaps, notFound, quotePassage } from './describe-search.ts';

const agent = 'did:key:a' as Did;
const offline = [{ agent, name: 'archive', reason: 'it is offline' }];
const empty = {
  passages: [],
  unanswered: [],
  asked: 1,
  owners: 1,
  unreadFiles: 0,
  unreadBy: [],
  answersOnly: [],
};

test.each([
  [0.38, [], false],
  [0.38, offline, true],
  [0.5, offline, false],
])('a score of %f with the missing owners %j is "not found": %s', (score, unanswered, isNotFound) => {
  const passages = [{ agent, name: 'legal', file: 'a.md', text: 'A fort.', score }];
  const gaps = describeGaps({ ...empty, passages, unanswered });
  expect(gaps.includes(notFound)).toBe(isNotFound);
});

test('a search that reached no owner does not claim that nothing is there', () => {
  expect(describeGaps({ ...empty, unanswered: offline })).toEqual([
    'archive was not searched: it is offline.',
  ]);
  expect(describeGaps({ ...empty, asked: 2, owners: 2, unanswered: offline })).toEqual([
    expect.stringContaining('archive'),
    notFound,
  ]);
});

test('the notice about unread files names their owner', () => {
  const gaps = describeGaps({ ...empty, unreadFiles: 1, unreadBy: [{ agent, name: 'legal', count: 1 }] });
  expect(gaps).toContain('legal could not read 1 of its files.');
});

test('a range of hosts stays readable, unless it would form a link', () => {
  expect(quotePassage('x', 'log on web[01-06,09], a[1-2](b)')).toContain('web[01-06,09], a\\[1-2\\](b)');
});
