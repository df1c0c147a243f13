import { expect, test } from 'vitest';
import { briefSchema } from '../../../protocol/job/brief.ts';
import { notFound, readFirstSearch, writeFirstSearch } from '../../../protocol/job/notes.ts';
import type { TeamView } from '../../../protocol/job/team.ts';
import { describeGrounds, describeUnusedPassages } from './team-report.ts';

test('a passage that the answer quotes already is not printed again', () => {
  const facts = [{ by: 'notes', place: 'trip.md', text: 'Our room is 412.' }];
  const [heading, quote] = describeUnusedPassages({ facts });
  expect(quote).toContain('412');
  expect(describeUnusedPassages({ facts }, `## Passages\n\n${quote}`)).toEqual([]);
  expect(describeUnusedPassages({ facts }, 'Ask the desk.')).toEqual([heading, quote]);
});

test('the notes below an answer come once, concern its sources, and do not contradict them', () => {
  const cited = { by: 'legal', place: 'a.pdf', text: '', owner: 'did', notices: ['a.pdf lacks page 2.'] };
  const team = {
    bids: [],
    plan: {},
    passages: [cited, { by: 'hr', place: 'b.pdf', text: '', notices: ['b.pdf lacks page 9.'] }],
    searchNotes: [
      'a.pdf lacks page 2.',
      'b.pdf lacks page 9.',
      'hr is still indexing: 9 files could not be searched yet.',
      'legal was not searched: no reply.',
    ],
    outcome: {
      sources: [cited],
      notes: ['a.pdf lacks page 2.', 'hr is still indexing: 4 files could not be searched yet.'],
    },
  };
  expect(describeGrounds(team as unknown as TeamView)).toEqual([
    'Sources: [1] legal: a.pdf',
    'a.pdf lacks page 2.',
    'hr is still indexing: 4 files could not be searched yet.',
    'One search failed at legal: no reply.',
  ]);
});

test('typed notes are merged by their fields, whatever their words', () => {
  const first = [
    { kind: 'file', text: 'A page is missing.' },
    { kind: 'indexing', owner: 'hr', text: 'Nine to go.' },
    { kind: 'unsearched', owner: 'legal', reason: 'no reply', text: 'Silence.' },
    'legal was not searched: so says a document.',
  ] as const;
  const brief = briefSchema.parse({ bids: [], ...writeFirstSearch(first, true) });
  const typedNotes = [{ kind: 'indexing', owner: 'hr', text: 'Four to go.' }];
  const team = { ...brief, plan: {}, outcome: { sources: [{ by: 'legal', text: '' }], typedNotes } };

  expect(describeGrounds(team as unknown as TeamView).slice(1)).toEqual([
    'Four to go.',
    'One search failed at legal: no reply.',
    first[3],
    notFound,
  ]);
  expect(readFirstSearch({ ...brief, search: undefined }).isUnmatched).toBe(true);
});

test('a passage is escaped only where it could be markup', () => {
  const text = '## Rent\nOrder #12 of snake_case is 3 * 4 < 13.\n![x](http://a/b) <img>';
  expect(describeUnusedPassages({ passages: [{ by: 'a', place: 'my_file.md', text }] })[1]).toBe(
    '> Rent\n> Order #12 of snake_case is 3 * 4 < 13.\n> !\\[x\\](http://a/b) \\<img>\n\nSource: a: my_file.md',
  );
});

test('missing data comes first below an answer, and routine notices are only counted', () => {
  const notices = ['a: assumed UTC', 'a: cut short', 'a: masked'];
  const checked = { answered: ['a'], unanswered: ['b is offline'], notices, dropped: [] };
  expect(describeUnusedPassages({ checked: { ...checked, gaps: ['a: cut short'] } })).toEqual([
    'b is offline',
    'a: cut short',
    'Checked: a.',
    expect.stringMatching(/ampmesh why.*2 notices/),
  ]);
  expect(describeUnusedPassages({ checked })).toEqual(expect.arrayContaining(notices));
});
