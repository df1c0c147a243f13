import { expect, test } from 'vitest';
import { matchMachines } from '../../../client/define/votes/vote-machines.ts';

const nodes = ['a', 'b', 'c'];
const subsets = [1, 2, 3, 4, 5, 6, 7].map((bits) => nodes.filter((_, at) => bits & (1 << at)));

/** The most machines that any choice of instances uses. */
function countBest([own, ...others]: readonly (readonly string[])[], used: readonly string[] = []): number {
  return own === undefined
    ? new Set(used).size
    : Math.max(...own.map((node) => countBest(others, [...used, node])));
}

test('replicated voters use as many machines as any choice of their instances could', () => {
  for (const voters of subsets.flatMap((a) => subsets.flatMap((b) => subsets.map((c) => [a, b, c])))) {
    const holders = matchMachines(voters.map((own) => ({ instances: own.map((node) => ({ node })) })));
    expect([holders.size, new Set(holders.values()).size]).toEqual([countBest(voters), holders.size]);
  }
});
