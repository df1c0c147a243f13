/** Prints the figure of "Rate limits" in docs/benchmarks.md. `pacer.test.ts` holds the rule in virtual time. */
import { expect, onTestFinished, test } from 'vitest';
import { openOffice, readLines } from './office.ts';

const count = 2_000;
const perSecond = 6;

test('no input of a batch fails at a provider that limits the rate', { timeout: 900_000 }, async () => {
  const office = await openOffice(1, 'raft', { callsPerSecond: perSecond });
  onTestFinished(office.stop);
  await office.startWorker();
  office.write('invoices.txt', Array.from({ length: count }, (_, at) => `${at}\n`).join(''));

  const beganMs = performance.now();
  const { stdout, stderr, code } = await office.ampmesh(['call', 'pay', '--each', 'invoices.txt']);
  const ratio = (performance.now() - beganMs) / ((1_000 * count) / perSecond);

  expect(code, stderr).toBe(0);
  expect(readLines(stdout).filter(({ state }) => state === 'done')).toHaveLength(count);
  expect(office.provider.calls).toHaveLength(count);
  console.log(
    `${ratio.toFixed(3)} times the floor, with ${office.limit.refusedCount / count} refusals for each answer`,
  );
});
