/**
 * The three test tiers. `AMPMESH_TEST_TIER` selects one, and the npm scripts set it.
 *
 * - `quick` (`npm test`): every `*.test.ts`, except those of the other two tiers.
 * - `system` (`npm run test:system`): every `*.system.test.ts`. These kill processes, move large files, install packages or call a real LLM.
 * - `long` (`npm run test:long -- FILTER`): all files, including `*.long.test.ts`, at their full sizes. This takes hours.
 *
 * The value `gate` (`npm run test:gate`) is the system tier, but only with the files of `gate-files.ts`.
 * `tier-lists.ts` moves slow files to the system tier, and reproductions and most demos to the long tier.
 */
const tiers = ['quick', 'system', 'long'] as const;
export type Tier = (typeof tiers)[number];

export const tier: Tier = readTier();
export const isLong = tier === 'long';
/** The gate skips slow cases whose feature has another test there. `.ci/run all` runs them. */
export const isGate = process.env.AMPMESH_TEST_TIER === 'gate';

/** The first seed of a seeded test. Set `AMPMESH_TEST_SEED` to start at a seed that failed. */
export function readFirstSeed(usual: number): number {
  return Number(process.env.AMPMESH_TEST_SEED ?? usual);
}

/** The seeds of a test whose full size is slow. `AMPMESH_TEST_SEEDS` overrides their number. */
export function listSeeds(first: number, count: number): number[] {
  const length = Number(process.env.AMPMESH_TEST_SEEDS ?? count);
  return Array.from({ length }, (_, at) => readFirstSeed(first) + at);
}

/** Reports a missing tool. In CI this fails the test file; elsewhere the caller skips the tests that need the tool. */
export function reportMissing(what: string): void {
  if (process.env.CI) throw new Error(`CI may not skip tests. ${what}`);
  console.log(`SKIPPED ${what}`);
}

function readTier(): Tier {
  const name = process.env.AMPMESH_TEST_TIER ?? 'quick';
  if (name === 'gate') return 'system';

  const found = tiers.find((tier) => tier === name);
  if (found === undefined) {
    throw new Error(`AMPMESH_TEST_TIER must be one of ${tiers.join(', ')}, not "${name}".`);
  }
  return found;
}
