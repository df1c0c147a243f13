import { expect, test } from 'vitest';
import type { Passage } from '../../documents/client/index.ts';
import { markAsides } from './mark-asides.ts';

test('a linked passage is an aside unless its title is named or it is a later version', () => {
  const base = { agent: 'did:key:z', name: 'legal', score: 0.5, date: '2025-01-01', text: 'Text.' };
  const via = [{ file: 'a.md', link: 'Britain' }];
  const used = [
    { ...base, file: 'a.md', title: 'Agreement with Acme', text: 'Douro Works delivers to Britain.' },
    { ...base, via, file: 'geology.md' },
    { ...base, via, file: 'Douro Works.md' },
    { ...base, via, file: 'b.md', title: 'Amendment 1: Acme', date: '2026-01-01' },
  ] as unknown as Passage[];
  expect(markAsides(used, 'Who delivers?').map(({ isAside }) => isAside)).toEqual([
    undefined,
    true,
    undefined,
    undefined,
  ]);
});
