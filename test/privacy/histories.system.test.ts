/** `PRIVACY_HISTORIES=2000` runs the full version, and `PRIVACY_SEED` sets the first seed. */
import { expect, test } from 'vitest';
import { playHistories } from './histories.ts';
import { onSimulatedNodes } from './simulated-nodes.ts';

/** Histories that share one mesh, so that memories and caches carry over. */
const perMesh = { simulated: 20 };
const historyCount = Number(process.env.PRIVACY_HISTORIES ?? 40);
const firstSeed = Number(process.env.PRIVACY_SEED ?? 1);
const listSeeds = (count: number) => Array.from({ length: Math.ceil(count) }, (_, at) => firstSeed + at);

test.each(listSeeds(historyCount / perMesh.simulated))(
  'on simulated nodes, no secret leaves its audience, and its audience gets answers (seed %i)',
  (seed) =>
    onSimulatedNodes(seed, async (world) => {
      const { answered, llmCallsWithSecret } = await playHistories(
        world,
        Math.min(historyCount, perMesh.simulated),
      );
      expect(Math.min(answered.client ?? 0, llmCallsWithSecret)).toBeGreaterThan(0);
    }),
  600_000,
);
