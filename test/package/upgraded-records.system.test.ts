/** The team records that a node of release 0.4.0 has stored count after its upgrade. */
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ask, rateAnswer, serveModel } from '../../client.ts';
import type { Quality } from '../../protocol/selection/index.ts';
import { bin } from '../harness/command.ts';
import { nodesAsProcesses } from '../harness/nodes.ts';
import { unpackRelease } from './unpack-release.ts';

test('ratings that release 0.4.0 has stored still rank the agents', async () => {
  const mesh = nodesAsProcesses();
  onTestFinished(mesh.stop);
  await mesh.start({ command: unpackRelease('0.4.0', join(mesh.folder, 'old')) });
  const [query, can] = ['What is the capital of France?', 'Knows capitals'];
  const asker = await mesh.attach(0, 'asker');
  const agents: string[] = [];
  for (const text of ['Lyon', 'Paris']) {
    const agent = await mesh.attach(0, text.toLowerCase(), [{ text: can }]);
    const call = async () => ({ text, tokenCount: 1 });
    const stop = serveModel(agent, { can, models: [{ name: text, call }] });
    for (let count = 0; count < 3; count++)
      await rateAnswer(asker, await ask(asker, { query, only: [agent.did] }), Number(text === 'Paris'));
    stop();
    agents.push(agent.did);
  }
  await mesh.nodes[0]!.stop();
  await mesh.restart(0, { command: bin });
  const { items } = await (await mesh.attach(0, 'later')).query('experience', query, { agents });
  const [wrong, right] = (items as { quality: Quality }[]).map(({ quality }) => quality);
  expect([wrong!.evidence, right!.evidence].map(Math.round)).toEqual([3, 3]);
  expect([wrong!.mean < 0.4, right!.mean > 0.6]).toEqual([true, true]);
});
