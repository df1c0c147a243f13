import { expect, test } from 'vitest';
import { AgentFigures } from './agent-figures.ts';

test('a sampled metric is the mean of all values, and each agent has the mean of its own', () => {
  const figures = new AgentFigures(3);
  for (const value of [1, 2, 6]) figures.addObservation(0, 'score', value);
  figures.addObservation(1, 'score', 11);

  expect(figures.result()).toMatchObject({
    metrics: { score: 5 },
    agentFigures: { score: { values: [3, 11, null] } },
  });
});
