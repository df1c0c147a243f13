import { expect, test } from 'vitest';
import { isLong, readFirstSeed } from '../../tiers.ts';
import { churn } from './world.ts';

const seed = readFirstSeed(1);
const agentCount = isLong ? 2_000 : 500;

test.each(['gossip', 'dht'] as const)('with %s, find equals a scan of the living agents', async (index) => {
  for (const { found, isCut, scanned } of await churn(index, 3, agentCount, seed)) {
    expect({ found, isCut }).toEqual({ found: scanned, isCut: false });
  }
});

test('if records lie with holders, find equals a scan or says that it is cut', async () => {
  for (const { found, isCut, scanned } of await churn('dht', 20, agentCount / 5, seed)) {
    expect(found).toEqual(isCut ? scanned.filter((did) => found.includes(did)) : scanned);
    expect(found.length).toBeGreaterThan(scanned.length / 2);
  }
});
