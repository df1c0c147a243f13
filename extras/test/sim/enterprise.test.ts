/** Coalitions inside coalitions: small enough for every run; the thousand is `ampmesh sim sweep enterprise`. */
import { expect, test } from 'vitest';
import { enterpriseModel } from '../../sim/models/index.ts';

const network = { latency: { kind: 'uniform', minMs: 10, maxMs: 120 } };
const run = (agents: number, seed: number, more: Record<string, unknown> = {}) =>
  enterpriseModel.run({ agents, network, workMs: 20_000, leaseMs: 30_000, ...more }, seed);

test('nested teams complete six deliverables, even if a tenth of the agents die', () => {
  for (const deadShare of [0, 0.1]) {
    // Agents crash at random times. With this seed, all ten crash before the job ends.
    const { metrics } = run(100, 2, { deadShare });
    expect(metrics).toMatchObject({ deliverables: 6, wholeShare: 1, depth: 3, died: deadShare * 100 });
    expect(metrics.makespanMs).toBeLessThan(1_800_000);
  }
});

test('messages per agent grow at most with log n from 100 to 1,000 agents, and no agent is a hub', () => {
  const [hundred, thousand] = [run(100, 2).metrics, run(1_000, 2).metrics];
  expect(thousand).toMatchObject({ deliverables: 6, wholeShare: 1, depth: 4 });
  const growth = thousand.messagesPerAgent! / hundred.messagesPerAgent!;
  expect(growth).toBeLessThanOrEqual(Math.log(1_000) / Math.log(100));
  expect(thousand.largestShare).toBeLessThanOrEqual(0.02);
});

test('the same seed gives the same run', () => {
  expect(run(100, 3, { deadShare: 0.1 }).digest).toBe(run(100, 3, { deadShare: 0.1 }).digest);
});
