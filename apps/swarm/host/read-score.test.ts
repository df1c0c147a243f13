import { expect, test } from 'vitest';
import { listMetrics, readScore } from './read-score.ts';

test.each([
  ['loss: 0.93\nseconds: 12.5\nlayers: 4', 'loss', 0.93],
  ['---\nval_bpb:          0.997900\ndepth:            8', 'val_bpb', 0.9979],
  ['step 1 loss: 3\nstep 2 loss: 2 | lr: 0.1\nval loss: 9\nval_loss: 8', 'loss', 2],
  ['phase=val loss=1e-3 n=4', 'loss', 0.001],
  ['log\n{"loss": 1, "val": {"loss": 2}}\ndone', 'loss', 1],
  ['log\n{\n  "train": {\n    "loss": 1\n  },\n  "val": {"loss": 2}\n}', 'val.loss', 2],
  ["{'a': 1, 'combined_score': np.float64(0.36), 'b': 2}", 'combined_score', 0.36],
  ["EvaluationResult(metrics={'score': -1.5}, artifacts={})", 'score', -1.5],
  ['p(95): 12.5 ms', 'p(95)', 12.5],
])('%j has the metric %s', (output, metric, score) => {
  expect(readScore(output, metric).score).toBe(score);
});

test.each([
  'loss: 1\nloss: nan',
  'loss: 1,200',
  'val loss: 1',
  '{"a": {"loss": 1}, "b": {"loss": 2}}',
  '{"loss": null}',
])('%j has no one loss', (output) => {
  expect(() => readScore(output, 'loss')).toThrow();
});

test('a unit belongs to the label, and the names of metrics are found', () => {
  expect(['time: 900 ms', 'time: 1.2s'].map((output) => readScore(output, 'time').label)).toEqual([
    'time: # ms',
    'time: # s',
  ]);
  expect(listMetrics('loss: 0.93\nlayers: 4')).toEqual(['loss', 'layers']);
});
