/** Which node exports the metrics of which models. */
import { expect, onTestFinished, test, vi } from 'vitest';
import type { RunningNode } from '../node/start-node.ts';
import { partial } from '../test/harness/partial.ts';
import { renderWorkMetrics } from './work-metrics.ts';

const models = [
  { name: 'small', node: 'own', machine: 'lab', slots: 4, running: 2, waiting: 1 },
  { name: 'small', node: 'other', machine: 'gpu1', slots: 8, running: 3 },
  { name: 'small', node: 'other', machine: 'gpu1', slots: 8, running: 4 },
  { name: 'small', node: 'silent', machine: 'gpu2', slots: 8 },
];

/** @param leader of the keepers, if the mesh has any */
async function listSamples(leader?: string, view = Response.json(models)): Promise<string[]> {
  vi.stubGlobal('fetch', async () => view);
  onTestFinished(() => void vi.unstubAllGlobals());
  const keeping = { made: leader && { machine: { group: { leader } } }, hasOpenFlows: false };

  const text = await renderWorkMetrics(partial<RunningNode>({ did: 'own', peer: { keeping } }));
  return text.split('\n').filter((line) => line.startsWith('ampmesh_'));
}

test('without keepers, a node exports its own models', async () => {
  expect(await listSamples()).toEqual([
    'ampmesh_model_slots{model="small",machine="lab"} 4',
    'ampmesh_model_busy_slots{model="small",machine="lab"} 2',
    'ampmesh_model_waiting_calls{model="small",machine="lab"} 1',
    'ampmesh_work_metrics_failed 0',
  ]);
});

test('the leader of the keepers exports the sum of each machine that answers', async () => {
  expect((await listSamples('own')).filter((line) => line.includes('model_slots'))).toEqual([
    'ampmesh_model_slots{model="small",machine="lab"} 4',
    'ampmesh_model_slots{model="small",machine="gpu1"} 16',
  ]);
});

test('the other nodes export nothing, so that no model counts twice', async () => {
  expect(await listSamples('other')).toEqual([]);
});

test('a failure to read the models is a metric, and does not fail the scrape', async () => {
  expect(await listSamples('own', new Response('', { status: 503 }))).toEqual([
    'ampmesh_work_metrics_failed 1',
  ]);
});
