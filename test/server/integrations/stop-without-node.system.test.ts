/** One SIGTERM ends a worker whose node is gone. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { closeWhenDown } from '../../../apps/host/close-when-down.ts';
import { Swarm } from '../../../apps/swarm/client/index.ts';
import { ask } from '../../../client.ts';
import { ampmesh, untilAble, useIntegrationMesh } from '../../harness/integration-mesh.ts';
import { startModelServer } from '../../harness/model-server.ts';
import { until } from '../../harness/nodes.ts';

const { mesh, launch, atEnd } = useIntegrationMesh();

test('`agent run`, `build --join` and the opening of a search end when the node stops during a job', async () => {
  const node = await mesh.start();
  const asker = await mesh.attach(node, 'asker');
  const model = await startModelServer();
  atEnd(model.stop);
  const file = { name: 'poet', can: 'Writes poems', model: { url: model.url, name: 'hanging' } };
  writeFileSync(join(mesh.folder, 'poet.yaml'), JSON.stringify(file));
  const poet = launch([...ampmesh, 'agent', 'run', 'poet.yaml']);
  const helper = launch([...ampmesh, 'build', '--join', '--worker', 'true', '--no-sandbox']);
  await untilAble(asker, 'poet-0');
  const asked = Promise.allSettled([ask(asker, { query: 'Write a poem', firstOfferMs: 60_000 })]);
  await until(() => model.calls.length > 0 && helper.said.stderr.includes('waits for searches'));
  poet.child.kill('SIGTERM');
  await until(() => poet.said.stderr.includes('Finishing'));
  await node.stop();
  await until(() => !asker.isUp && helper.said.stderr.includes('Lost the connection'));
  helper.child.kill('SIGTERM');

  const stop = new AbortController();
  closeWhenDown(asker, stop.signal);
  const opening = Swarm.open(asker, 'any');
  stop.abort();
  await expect(opening).rejects.toThrow('AMP-1211');
  expect(await poet.ended).toMatchObject({ code: 0, stderr: expect.stringContaining('has no node') });
  expect((await helper.ended).code).toBe(0);
  await asked;
});
