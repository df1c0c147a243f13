/** A node of release 0.6.0 calls this one's models, and serves its calls. */
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { runKind } from '../../../apps/host/run-kind.ts';
import { openSecrets } from '../../../apps/llm/agent-file/read-agent-file.ts';
import { createModelShareKind } from '../../../apps/llm/sharing/model-share.ts';
import { spawnNode } from '../../harness/command.ts';
import { until } from '../../harness/nodes.ts';
import { unpackRelease } from '../../package/unpack-release.ts';
import { useScene } from '../scene.ts';
import { anthropicOf, clients, observe, openAiOf, type Target, user } from './clients.ts';
import { type MockProvider, price, startMockProvider } from './mock-provider.ts';

const scene = useScene();
let provider: MockProvider;
let older: Target;
let newer: Target;

beforeAll(async () => {
  const { folder, mesh } = scene.mesh;
  const own = await scene.mesh.start();
  const command = unpackRelease('0.6.0', join(folder, 'release'));
  const node = await spawnNode({
    name: 'older',
    data: join(folder, 'older'),
    mesh,
    bootstrap: own.transport.addresses(),
    command,
  });
  scene.atEnd(node.kill);
  newer = { url: `${own.httpUrl}/v1`, key: own.agentToken };
  older = { url: `${node.httpUrl}/v1`, key: node.agentToken, needsBearer: true };

  provider = await startMockProvider(['on-older', 'on-newer']);
  scene.atEnd(provider.stop);
  const { url } = provider;
  scene.share(0, 'newer', { url, price, only: ['on-newer'] });

  const stopped = new AbortController();
  const kind = createModelShareKind('older', { url, price, only: ['on-older'] }, openSecrets('test'));
  const nodes = [{ ...node, token: node.agentToken }];
  const ended = runKind({ kind, nodes, count: 1, signal: stopped.signal, warn: () => undefined });
  scene.atEnd(() => Promise.all([stopped.abort(), ended]));

  await scene.untilListed('on-older', 1);
  await until(async () => (await openAiOf(older).models.list()).data.some(({ id }) => id === 'on-newer'));
});

test.each(clients)('$name with each kind of media works in both directions', async ({ send, media }) => {
  for (const [at, turn] of [user('Hi'), ...Object.values(media)].entries()) {
    const call = (target: Target, model: string) =>
      observe(send(target, [turn], { model, stream: at % 2 === 0 }));
    const direct = await call({ url: provider.url, key: 'direct' }, 'on-older');
    expect([await call(newer, 'on-older'), await call(older, 'on-newer')]).toEqual([direct, direct]);
  }
});

test('a route that the older node lacks names the machine to upgrade', async () => {
  const counted = anthropicOf(newer).messages.countTokens({ model: 'on-older', messages: [user('Hi')] });
  await expect(counted).rejects.toMatchObject({ status: 404, message: expect.stringContaining('on older') });
});
