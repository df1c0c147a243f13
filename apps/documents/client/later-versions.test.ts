import { expect, test } from 'vitest';
import { findLaterVersions } from './later-versions.ts';

const isPair = (earlier: string, later: string, laterOwner = 'legal') =>
  findLaterVersions([
    { by: 'x', text: '', owner: laterOwner, file: 'b', context: `${later}, 2026-05-11` },
    { by: 'x', text: '', owner: 'legal', file: 'a', context: `${earlier} > 2. Charges, 2024-02-01` },
  ]).some((pair) => pair.earlier === 1 && pair.later === 0);

test.each([
  ['Agreement with Acme', 'Amendment 1: Acme', true],
  ['Leave policy', 'Leave policy, second edition', true],
  ['Expenses 2024', 'Expenses 2026', true],
  ['Agreement with Acme Glass', 'Agreement with Douro Glass', false],
  ['Invoice 4101 from Acme', 'Invoice 4111 from Acme', false],
  ['Leave policy', 'Expenses policy', false],
])('%s is followed by %s: %s', (earlier, later, expected) => expect(isPair(earlier, later)).toBe(expected));

test('another owner’s document is no later version', () =>
  expect(isPair('Agreement with Acme', 'Invoice from Acme', 'finance')).toBe(false));

test('the dates in two texts outweigh the dates of their files', () => {
  const edition = (file: string, opening: string, date: string) => ({
    by: 'x',
    text: '',
    owner: 'hr',
    file,
    opening,
    context: `Leave policy, ${date}`,
  });
  const sources = [
    edition('a', 'Issued 3 May 2023', '2026-05-11'),
    edition('b', 'Issued 1 June 2025', '2020-01-01'),
  ];
  expect(findLaterVersions(sources)).toEqual([{ earlier: 0, later: 1 }]);
});
