/** The size of the MCP tool list, which every assistant pays for in each LLM call. */
import { getEncoding } from 'js-tiktoken';
import { expect, test } from 'vitest';
import { useIntegrationMesh } from '../integrations/integration-mesh.ts';
import { startMcpClient } from './mcp-client.ts';

const { mesh, envFor, atEnd } = useIntegrationMesh();

test('all tool descriptions with their input schemas stay under 2,750 tokens', async () => {
  const { client, call } = await startMcpClient(mesh.folder, envFor(await mesh.start()));
  atEnd(() => client.close());
  const { tools } = await client.listTools();
  const shown = tools.map(({ name, description, inputSchema }) => ({ name, description, inputSchema }));
  expect(shown.map(({ name }) => name)).toEqual(
    expect.arrayContaining(['tasks', 'take_task', 'update_task']),
  );
  expect(getEncoding('o200k_base').encode(JSON.stringify(shown)).length).toBeLessThan(2_750);
  expect(await call('tasks')).toMatch(/^FAILED .*git repository/);
});
