/** In revision 2025-11-25, a client cancels a call with a second request. */
import { expect, test } from 'vitest';
import { useIntegrationMesh } from '../../harness/integration-mesh.ts';

const { mesh } = useIntegrationMesh();

test('a cancellation ends the call of its own assistant, and no other', async () => {
  const node = await mesh.start();
  const post = (name: string, message: object) =>
    fetch(`${node.httpUrl}/mcp?name=${name}`, {
      method: 'POST',
      headers: {
        authorization: `Bearer ${node.agentToken}`,
        'content-type': 'application/json',
        accept: 'application/json, text/event-stream',
        'mcp-protocol-version': '2025-11-25',
      },
      body: JSON.stringify({ jsonrpc: '2.0', ...message }),
    }).then((response) => response.text());
  const call = (name: string, id: number, tool: string, input: object) =>
    post(name, { id, method: 'tools/call', params: { name: tool, arguments: input } });
  const [ana, bo] = ['ana', 'bo'].map((name) => call(name, 7, 'read_inbox', { wait: 40 }));
  // These replies show that the earlier calls have arrived.
  await Promise.all(['ana', 'bo'].map((name) => call(name, 8, 'find_agents', {})));
  await post('ana', { method: 'notifications/cancelled', params: { requestId: 7 } });
  await call('bo', 9, 'send_message', { to: 'ana', text: 'Tea is ready' });
  await call('ana', 9, 'send_message', { to: 'bo', text: 'Coming' });
  expect(await ana).not.toContain('result');
  expect(await bo).toContain('result');
  expect(await call('ana', 10, 'read_inbox', { wait: 40 })).toContain('Tea is ready');
});
