/**
 * The opinions on real nodes beside their simulation, paired by seed. Real time passes, five minutes of it: only with
 * the long tier.
 */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { comparePairs } from '../../../analysis/intervals.ts';
import { deviationOf } from '../../../analysis/statistics.ts';
import { runLiveAgents } from '../../../cli/sim/live-agents.ts';
import { SimModelService } from '../../../sim/llm/index.ts';
import { type PeersScenario, runPeers } from '../../../sim/peers/index.ts';
import { isLong } from '../../../test/tiers.ts';

/** Short enough that hardly any run ends with all won over: there any two models would agree. */
const scenario: PeersScenario = {
  peers: 10,
  network: { latency: { kind: 'uniform', minMs: 10, maxMs: 150 } },
  behaviour: join(import.meta.dirname, 'opinions.ts'),
  population: [{ count: 2, settings: { stubborn: true } }],
  phases: { bootMs: 1_000, runMs: 14_000, settleMs: 0 },
};
const seeds = Array.from({ length: 16 }, (_, i) => i + 1);
/** Half an agent. */
const margin = 0.05;

test.skipIf(!isLong)(
  'real nodes match their simulation within half an agent, and do not match another rule',
  { timeout: 1_800_000 },
  async ({ signal }) => {
    const service = new SimModelService(() => Promise.reject(new Error('these agents ask no model')));
    const live: number[] = [];
    for (const seed of seeds) {
      live.push(
        (await runLiveAgents(scenario, { seed, service, signal, progress: () => undefined })).opinion!,
      );
    }
    const [same, other] = [1, 3].map((asks) => {
      const runs = seeds.map((seed) => runPeers({ ...scenario, settings: { asks } }, seed).result);
      return comparePairs(runs.map(({ metrics }, i) => [metrics.opinion!, live[i]!]));
    });
    console.log(JSON.stringify({ live, same, other }));
    expect(deviationOf(live)).toBeGreaterThan(2 * margin);
    expect(Math.max(-same!.interval.low, same!.interval.high)).toBeLessThan(margin);
    // The same measure rejects another rule.
    expect(Math.max(-other!.interval.low, other!.interval.high)).toBeGreaterThan(2 * margin);
  },
);
