import { expect, test } from 'vitest';
import { openScenario } from './built-in.ts';
import { drawFigures } from './figures.ts';
import { planRuns } from './run-task.ts';
import { runTasks } from './runner.ts';
import { summarise } from './summary.ts';

test('the intervals of a share that is only a series stay within 0 and 1', async () => {
  const file = openScenario('gossip-propagation');
  const firsts = Object.entries(file.sweep).map(([key, values]) => [key, values.slice(0, 1)]);
  const runs = await runTasks(planRuns(file, { ...Object.fromEntries(firsts), peers: [30] }, [1, 2]));
  const figures = drawFigures(file, summarise(file, runs), runs);
  const { csv } = figures.find(({ name }) => name.endsWith('-over-time'))!;
  const rows = csv.trim().split('\n').slice(1);
  const bounds = rows.flatMap((row) => row.split(',').slice(-2).map(Number));
  expect(Math.min(...bounds)).toBeGreaterThanOrEqual(0);
  expect(Math.max(...bounds)).toBe(1);
});
