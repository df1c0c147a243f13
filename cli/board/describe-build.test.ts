import { expect, test } from 'vitest';
import type { BuildTerms } from '../../apps/build/team/index.ts';
import { describePlan } from './describe-build.ts';

const terms: BuildTerms = {
  goal: 'Add a parser',
  base: '0'.repeat(40),
  branch: 'build/a',
  tests: [],
  protect: [],
  network: 'none',
  budget: { tokens: 9 },
  replans: 0,
};
const show = (more: Partial<BuildTerms>) =>
  JSON.stringify(
    describePlan(
      { design: [], tasks: [], missing: [] },
      { ...terms, ...more },
      { spent: {}, sandbox: undefined },
    ),
  );

test('a plan says how to let workers edit a protected makefile', () => {
  expect(show({ protect: ['Makefile'] })).toContain('--protect');
  expect(show({ protect: ['test'] })).not.toContain('Warnings');
});

test('a plan warns of a budget that limits only the cost', () => {
  expect(show({ budget: { cost: 2 } })).toContain('NO limit');
  expect(show({ budget: { cost: 2, calls: 9 } })).not.toContain('Warnings');
});
