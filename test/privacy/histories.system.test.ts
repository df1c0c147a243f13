/** `PRIVACY_HISTORIES=2000` runs the full version, and `PRIVACY_SEED` sets the first seed. */
import { expect, test } from 'vitest';
import { historiesPerWorld, playHistories } from './histories.ts';

const historyCount = Number(process.env.PRIVACY_HISTORIES ?? 40);
const firstSeed = Number(process.env.PRIVACY_SEED ?? 1);
const seeds = Array.from({ length: Math.ceil(historyCount / historiesPerWorld) }, (_, at) => firstSeed + at);

test.each(seeds)(
  'no secret leaves its audience, and its audience gets answers (seed %i)',
  async (seed) => {
    const tally = { jobs: 0, answered: 0, llmCallsWithSecret: 0 };
    await playHistories(seed, historiesPerWorld, tally);
    expect(Math.min(...Object.values(tally))).toBeGreaterThan(0);
  },
  600_000,
);
