import { expect, test } from 'vitest';
import { partial } from '../../test/harness/partial.ts';
import { listMemories } from './memory.ts';

const spaces = ['empty', 'job', 'noted', 'voted'];

/** All spaces but `empty` have had a vote. Only `noted` has an entity. */
const observability = {
  peer: {
    spaces: { list: () => spaces },
    decisions: { list: () => spaces.slice(1).map((space) => ({ space })) },
    memory: {
      storedSpace: (id: string) => ({ graph: { view: { nodes: { size: id === 'noted' ? 1 : 0 } } } }),
    },
  },
  journal: { find: (id: string) => (id === 'job' ? { query: 'Why?' } : undefined) },
};

function listIds(may: readonly string[]): readonly string[] {
  const viewer = { access: { may }, isMember: (id: string) => id === 'job' };
  return listMemories(partial(observability), partial(viewer)).map(({ id }) => id);
}

test('a space with a vote is listed only if it has a job or an entity', () => {
  expect(listIds(['operate'])).toEqual(['noted', 'job', 'empty']);
});

test('a viewer who is no operator sees only its own spaces', () => {
  expect(listIds(['watch'])).toEqual(['job']);
});
