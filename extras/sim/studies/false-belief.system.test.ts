import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { runPeers } from '../../../sim/peers/index.ts';

function run(checkShare: number) {
  const { peers, phases, until, program } = parse(
    readFileSync(join(import.meta.dirname, 'false-belief.yaml'), 'utf8'),
  );
  const network = { latency: { kind: 'uniform', minMs: 10, maxMs: 150 } } as const;
  const own = { program: join(import.meta.dirname, program), settings: { checkShare, conformity: 1 } };
  return runPeers({ peers, phases, until, network, ...own }, 1).result;
}

test('a team that only conforms adopts every false claim, and one that checks does not, for the same calls', () => {
  const conforming = run(0);
  const checking = run(1);

  expect(conforming.metrics).toMatchObject({ falseBeliefs: 1, falseVoices: 1, llmCalls: 120 });
  expect(checking.metrics.llmCalls).toBe(120);
  // Each of 120 independent answers is false with the probability 0.2, so this is three standard deviations.
  expect(Math.abs(checking.metrics.falseVoices! - 0.2)).toBeLessThan(0.11);
  expect(checking.metrics.falseBeliefs).toBeLessThanOrEqual(0.1);
  expect([conforming.notes, checking.notes]).toEqual([undefined, undefined]);
}, 120_000);
