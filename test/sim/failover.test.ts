import { expect, test } from 'vitest';
import { openScenario } from '../../sim/scenario/built-in.ts';
import { resolveScenario } from '../../sim/scenario/scenario-file.ts';

test('`kill: requester` gives the same run as `kill: asker`', () => {
  const file = openScenario('failover');
  const run = (kill: string) => file.model.run({ ...resolveScenario(file, { kill }), jobs: 2 }, 1);
  const result = run('requester');
  expect(result.metrics.crashes).toBeGreaterThan(0);
  expect(result).toEqual(run('asker'));
});
