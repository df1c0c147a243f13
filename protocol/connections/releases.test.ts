import { expect, test } from 'vitest';
import { listFeatures } from './features.ts';
import { statesSupportedRelease } from './releases.ts';

test.for([
  [['chains'], false],
  [['release/0.9.0'], false],
  [['release/0.12.9'], false],
  [['calls', 'release/0.13.0'], true],
  [['release/0.100.0'], true],
  [['release/1.0.0'], true],
  [listFeatures(), true],
] as const)('the features %j state a supported release: %s', ([features, isSupported]) => {
  expect(statesSupportedRelease(features)).toBe(isSupported);
});
