/** A small sample of the simulated faults that `test/teams/` runs with thousands of seeds. */
import { expect, test } from 'vitest';
import { createAsker, createMember } from '../../../protocol/coalition/index.ts';
import { createInitiator, createParticipant } from '../../../protocol/contract-net/index.ts';
import { runCoalitionWorld } from '../../teams/coalition-world.ts';
import { runContractWorld } from '../../teams/contract-net-world.ts';

test('on a bad network, a team accepts each item once, keeps its budget and ends', () => {
  for (let seed = 1; seed <= 150; seed++)
    expect(runCoalitionWorld(seed, { createAsker, createMember }).violations, `seed ${seed}`).toEqual([]);
});

test('without faults, a team that forms finishes its job', () => {
  for (let seed = 1; seed <= 20; seed++) {
    const { outcome } = runCoalitionWorld(seed, { createAsker, createMember }, { calm: true });
    expect(['done', 'no-team'], `seed ${seed}`).toContain(outcome?.reason);
  }
});

test('on a bad network, a contract goes to one fit bidder at a time and ends', () => {
  for (let seed = 1; seed <= 400; seed++)
    expect(runContractWorld(seed, { createInitiator, createParticipant }).violations, `seed ${seed}`).toEqual(
      [],
    );
});
