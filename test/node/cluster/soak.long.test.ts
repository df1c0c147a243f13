/**
 * Three nodes on loopback under a light mixed load for two hours. A burst first fills what a node keeps
 * by count (20,000 messages), as days of light load would. Each minute's sample goes to `.scratch/soak.jsonl` at once.
 */
import { appendFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { type NodeProcess, spawnNode } from '../../../node/local/spawn-node.ts';
import { buildCommand } from '../../../scripts/build-command.ts';
import { isLong } from '../../tiers.ts';
import { type Figure, measureNode, probeFlags } from './measure-node.ts';
import { startMixedLoad } from './mixed-load.ts';

/** A shorter run finds only large leaks, because a node that still warms up can exceed the limit too. */
const minutes = isLong ? Number(process.env.SOAK_MINUTES ?? 120) : 0;
const samplesFile = '.scratch/soak.jsonl';
/** A step brings three messages, each to one of three nodes. */
const burstSteps = 24_000;
const burstLanes = 24;
const stepEveryMs = 1_000;
/** What the burst left in caches that end by time is gone by then; it would make the slope look better than it is. */
const settleMinutes = 10;

type Sample = Record<Figure | 'minute', number> & { readonly node: string };

test.skipIf(minutes === 0)(
  'under hours of mixed load neither memory nor disk grows',
  { timeout: (minutes + 20) * 60_000 },
  async () => {
    const folder = mkdtempSync(join(tmpdir(), 'ampmesh-soak-'));
    const nodes: NodeProcess[] = [];
    onTestFinished(async () => {
      await Promise.all(nodes.map((node) => node.kill()));
      rmSync(folder, { recursive: true, force: true });
    });
    const command = await buildCommand(join(folder, 'package'));
    for (const name of ['a', 'b', 'c']) {
      const bootstrap = nodes.flatMap((node) => node.addresses);
      nodes.push(
        await spawnNode({
          name,
          data: join(folder, name),
          mesh: 'soak',
          command,
          execArgv: probeFlags,
          bootstrap,
        }),
      );
    }
    const load = await startMixedLoad(nodes);
    onTestFinished(() => load.close());
    const startedAtMs = performance.now();
    const failures: string[] = [];
    const step = () => load.step().catch((error: unknown) => void failures.push(String(error)));
    await Promise.all(
      Array.from({ length: burstLanes }, async () => {
        for (let n = 0; n < burstSteps / burstLanes; n++) await step();
      }),
    );

    mkdirSync('.scratch', { recursive: true });
    writeFileSync(samplesFile, '');
    const samples: Sample[] = [];
    const burstMinutes = Math.ceil((performance.now() - startedAtMs) / 60_000);
    for (let minute = burstMinutes; minute <= minutes; minute++) {
      while (performance.now() - startedAtMs < minute * 60_000) {
        await Promise.all([step(), sleep(stepEveryMs)]);
      }
      for (const node of nodes) {
        const sample = { node: node.name, minute, ...(await measureNode(node, join(folder, node.name))) };
        samples.push(sample);
        appendFileSync(
          samplesFile,
          `${JSON.stringify({ ...sample, failure: failures.at(-1) ?? load.refusals.at(-1) })}\n`,
        );
      }
    }

    for (const { name } of nodes) {
      const own = samples.filter(
        ({ node, minute }) => node === name && minute >= burstMinutes + settleMinutes,
      );
      expect(own.length, 'samples after the burst has settled').toBeGreaterThan(2);

      for (const figure of ['dataBytes', 'residentBytes', 'diskBytes'] as const) {
        const slope = perHour(own, figure) / 1e6;
        console.log(
          `${name} ${figure}: ${(own.at(-1)![figure] / 1e6).toFixed(1)} MB, ${slope.toFixed(2)} MB an hour`,
        );
        expect.soft(slope, `${name} ${figure}`).toBeLessThan(1);
      }
      console.log(`${name}: ${(perHour(own, 'processorMs') / 36_000).toFixed(1)} % of a core`);
    }
    expect([...failures, ...load.refusals, ...load.unheard]).toEqual([]);
  },
);

/** The slope of the line of least squares. */
function perHour(samples: readonly Sample[], figure: Figure): number {
  const sum = (of: (sample: Sample) => number) => samples.reduce((all, sample) => all + of(sample), 0);
  const middle = sum(({ minute }) => minute) / samples.length;
  return (
    (60 * sum((sample) => (sample.minute - middle) * sample[figure])) /
    sum(({ minute }) => (minute - middle) ** 2)
  );
}
