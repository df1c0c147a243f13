import { expect, test } from 'vitest';
import type { Passage } from './passage.ts';
import { describeUnreadReferences, withNamings } from './unread-references.ts';

test('a private file is neither named nor counted beside the source of another owner', () => {
  const named = { agent: 'legal', file: 'lease.md' } as Passage;
  const others = [
    { agent: 'mail', file: 'rider.eml' },
    { agent: 'board', file: 'closure.md', isRestricted: true },
  ] as Passage[];
  const source = { by: 'legal', owner: 'legal', file: 'lease.md', text: 'The rent' };
  const seen = withNamings(
    [source],
    others.map((by) => ({ named, by })),
  );

  expect(describeUnreadReferences([source], seen)).toEqual([
    'lease.md is named in at least 1 unread document: rider.eml',
  ]);
  expect(
    describeUnreadReferences([source], [...seen, { ...source, owner: 'mail', file: 'rider.eml' }]),
  ).toEqual([]);
});
