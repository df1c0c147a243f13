import { join } from 'node:path';
import { expect, test } from 'vitest';
import { openModelKind } from '../../../apps/launch/yaml/llm-agent-kind.ts';
import { defineSkill } from '../../../client.ts';
import { until } from '../../harness/nodes.ts';
import { usePayerScene } from './payer-scene.ts';

const scene = usePayerScene();

test('after the first model has refused a call, the bill has the price of the one that answered', async () => {
  const first = await scene.serve('mock-70b');
  const second = await scene.serve('mock-7b');
  first.onCall = ({ response }) => response.writeHead(403).end('{"error":{"message":"No access"}}');
  await scene.start(1, []);
  scene.share(0, 'first', { url: first.url, price: { in: 100, out: 100 } });
  scene.share(0, 'second', { url: second.url, price: { in: 200, out: 200 } });
  await scene.untilListed('mock-70b', 1);
  await scene.untilListed('mock-7b', 1);

  const text = 'name: poet\ncan: Writes a poem\nmodel: auto\n';
  scene.run(0, await openModelKind(join(scene.mesh.folder, 'poet.yaml'), () => undefined, text));
  const user = await scene.startAgent(0, { name: 'user' });
  await until(async () => (await user.find('poet').catch(() => []))[0]?.skill === 'poet');

  let billed = 0;
  const poet = defineSkill({ name: 'poet', description: 'Writes a poem' });
  await user.call(poet, 'Tea', { onUsage: ({ cost }) => (billed = cost) });

  const { usage } = await scene.readUsage(0, 'by=agent');
  expect([first.calls.length, second.calls.length]).toEqual([1, 1]);
  expect(billed).toBeGreaterThan(0);
  expect(billed).toBeCloseTo(usage[0]!.cost, 9);
});
