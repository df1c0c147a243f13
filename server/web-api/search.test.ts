import { expect, test } from 'vitest';
import { notFound } from '../../apps/documents/client/index.ts';
import type { Did } from '../../protocol/brand.ts';
import { showSearch } from './search.ts';

const agent = 'did:key:a' as Did;

test.each([
  [0.3, true],
  [0.38, false],
])('with an owner offline, the label and the notes agree on a score of %f', (score, isWeak) => {
  const { passages, notes } = showSearch({
    passages: [{ agent, name: 'legal', file: 'a.md', text: 'A fort.', score }],
    unanswered: [{ agent, name: 'archive', reason: 'it is offline' }],
    asked: 2,
    owners: 2,
    unreadFiles: 0,
    unreadBy: [],
    answersOnly: [],
  });
  expect(passages).toMatchObject([{ isWeak }]);
  expect(notes).toEqual(['archive was not searched: it is offline.', ...(isWeak ? [notFound] : [])]);
});
