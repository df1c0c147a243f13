/** A thin agent asks a shared model, through a provider that speaks HTTP. */
import { once } from 'node:events';
import { beforeAll, expect, test } from 'vitest';
import { startThinAgent } from '../../../client/thin/index.ts';
import { until } from '../../harness/nodes.ts';
import { type HeldServer, useScene } from '../../node/model-sharing/scene.ts';
import { type JoinedThin, joinThin } from './join-thin.ts';

const scene = useScene({ loadThinAgents: async () => startThinAgent });
let server: HeldServer;
let agent: JoinedThin;

beforeAll(async () => {
  server = await scene.serve('mock');
  await scene.start(1, []);
  scene.share(0, 'server', { url: server.url });
  await scene.untilListed('mock', 1);

  const { agentUrl: url, agentToken: token } = scene.mesh.nodes[0]!;
  agent = await joinThin({ url, token }, { name: 'asker' });
});

test("a reply that does not fit the agent's JSON Schema is asked for again", async () => {
  const replies = ['{"count":"two"}', '{"count":2}'];
  server.onCall = ({ finish }) => finish(replies.shift()!);
  const schema = { type: 'object', properties: { count: { type: 'integer' } }, required: ['count'] };

  expect(await agent.call('llm', { prompt: 'How many?', schema })).toEqual({ count: 2 });
});

test.each([
  ['a cancelled call', () => agent.client.send({ type: 'call_cancel', id: 'slow' })],
  ['a lost socket', () => agent.socket.terminate()],
])("%s closes the provider's connection", async (_, end) => {
  server.calls.length = 0;
  server.onCall = () => undefined;
  agent.client.send({ type: 'call', id: 'slow', method: 'llm', value: { prompt: 'Think long' } });
  await until(() => server.calls.length > 0);

  const { response } = server.calls[0]!;
  end();
  await once(response, 'close');
  expect(response.writableEnded).toBe(false);
});
