/** One yes and one no are no majority. */
import { defineAgent } from 'ampmesh';
import { testMesh } from 'ampmesh/testing';
import { expect, test } from 'vitest';

const voters = ['yes', 'no'];

test.for([
  [{}, 'tied'],
  [{ record: 'tables' }, 'tied'],
  [{ tieBreak: true }, 'tie-break'],
  [{ rule: 'approval' }, 'tie-break'],
] as const)('a tied vote with %j ends as %s', ([init, reason]) =>
  testMesh({ nodes: 1 }, async ({ start, user }) => {
    await start(...voters.map((name) => defineAgent({ name, onBallot: () => name })));
    const result = await user.decide({ question: 'Delete the table?', options: voters, voters, ...init });

    expect([result.reason, result.outcome === 'undecided']).toEqual([reason, reason === 'tied']);
  }),
);
