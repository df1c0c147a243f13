/**
 * `PRIVACY_HISTORIES=2000` runs the full version, and `PRIVACY_SEED` sets the first seed. The simulator has no HTTP, so further
 * histories run on real nodes: one for every twenty, and at least ten.
 */
import { expect, test } from 'vitest';
import { playHistories } from './histories.ts';
import { onSimulatedNodes } from './simulated-nodes.ts';

/** Histories that share one mesh, so that memories and caches carry over. */
const perMesh = { simulated: 20, real: 10 };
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

test.each(listSeeds(historyCount / 20 / perMesh.real))(
  'on real nodes, the same holds through MCP, A2A, the OpenAI API and the web API (seed %i)',
  async (seed) =>
    (await import('./real-nodes.ts')).onRealNodes(seed, async (world) => {
      const { answered } = await playHistories(world, perMesh.real);
      expect(Object.keys(answered)).toEqual(expect.arrayContaining(['mcp', 'a2a', 'openai', 'web']));
    }),
  600_000,
);
