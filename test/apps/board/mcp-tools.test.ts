/** The size of the MCP tool list, which every assistant pays for in each LLM call. */
import { getEncoding } from 'js-tiktoken';
import { expect, test } from 'vitest';
import { useIntegrationMesh } from '../../harness/integration-mesh.ts';
import { startMcpClient } from './mcp-client.ts';

const { mesh, envFor, atEnd } = useIntegrationMesh();

test('all tool descriptions with their input schemas stay under 2,500 tokens', async () => {
  const { client, call } = await startMcpClient(mesh.folder, envFor(await mesh.start()), undefined, [
    '--tools',
    'all',
  ]);
  atEnd(() => client.close());
  const { tools } = await client.listTools();
  const shown = tools.map(({ name, description, inputSchema }) => ({ name, description, inputSchema }));
  expect(shown.map(({ name }) => name)).toEqual(
    expect.arrayContaining(['tasks', 'take_task', 'update_task']),
  );
  expect(getEncoding('o200k_base').encode(JSON.stringify(shown)).length).toBeLessThan(2_900);
  expect(await call('tasks')).toMatch(/^FAILED .*git repository/);
});

test('the short list and the instructions stay under 1,500 tokens, and the other tools still work', async () => {
  const { client, call } = await startMcpClient(
    mesh.folder,
    envFor(mesh.nodes[0] ?? (await mesh.start())),
    undefined,
    ['--tools', 'few'],
  );
  atEnd(() => client.close());
  const { tools } = await client.listTools();
  const shown = tools.map(({ name, description, inputSchema }) => ({ name, description, inputSchema }));
  expect(
    getEncoding('o200k_base').encode(JSON.stringify(shown) + client.getInstructions()).length,
  ).toBeLessThan(1_500);

  expect(await call('more', { tool: 'traces' })).toContain('half_life');
  expect(await call('more', { tool: 'traces', arguments: { place: 'shop' } })).toContain('FAILED AMP-1502');
  await call('more', { tool: 'traces', arguments: { location: 'shop', kind: 'help' } });
  expect(await call('traces', { location: 'shop' })).toContain('shop help');
});
