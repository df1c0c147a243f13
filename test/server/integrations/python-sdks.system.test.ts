/** Outside servers that are written with the official Python SDKs of MCP and A2A. */
import { beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { agentFields } from '../../../apps/llm/agent-file/agent-fields.ts';
import { openSecrets } from '../../../apps/llm/agent-file/read-agent-file.ts';
import { openFileTools } from '../../../apps/llm/tools/file-tools.ts';
import { ampmesh, fromRoot, untilAble, useIntegrationMesh } from '../../harness/integration-mesh.ts';
import { until } from '../../harness/nodes.ts';
import { createVenv } from '../../python/venv.ts';

const { mesh, launch } = useIntegrationMesh();
const fileOf = (name: string) => fromRoot(`test/server/integrations/python-sdks/${name}`);
let python: string;

beforeAll(async () => {
  const [venv] = await Promise.all([createVenv(mesh.folder), mesh.start()]);
  await venv.install('--requirement', fileOf('requirements.txt'));
  python = venv.python;
});

test('an MCP server’s dates, durations, long ids and new tools arrive', async () => {
  const entry = { mcp: [python, fileOf('orders_server.py')] };
  const file = agentFields.parse({ can: 'x', model: { provider: 'openai', name: 'q' }, tools: entry });
  const init = { folder: mesh.folder, secrets: openSecrets('a.yaml'), warn: vi.fn(), isRelayed: true };
  const tools = await openFileTools(file.tools!, init);
  onTestFinished(tools.close);
  const find = (name: string) => tools.own.find((tool) => tool.name === name);
  const call = (name: string) =>
    find(name)!.run({}, { callContext: { signal: new AbortController().signal } } as never);
  expect((await call('place_order')).data).toEqual({ id: 1, placed: '2026-05-04T10:30:00' });
  expect((await call('timing')).data).toEqual({ took: 'PT2.5S' });
  expect((await call('last_order')).data).toMatchObject({ id: '1234567890123456789' });
  await call('enable_refunds');
  await until(() => find('refund') !== undefined);
  expect((await call('refund')).text).toBe('refunded');
});

test('an A2A agent’s chunks make one text, and it keeps each caller’s conversation', async () => {
  const [node] = mesh.nodes;
  const { said } = launch([python, fileOf('counting_agent.py')]);
  await until(() => said.stdout.endsWith('\n'));
  launch([...ampmesh, 'agent', 'run', '--a2a', said.stdout.trim(), '--name', 'counting']);
  const { name } = await untilAble(await mesh.attach(node!, 'watcher'), 'counting-0');
  async function send(contextId: string, token = node!.agentToken): Promise<string> {
    const response = await fetch(`${node!.httpUrl}/a2a/agents/${name}/message:send`, {
      method: 'POST',
      headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
      body: JSON.stringify({
        message: {
          messageId: crypto.randomUUID(),
          contextId,
          role: 'ROLE_USER',
          parts: [{ text: 'How many?' }],
        },
      }),
    });
    return JSON.parse(await response.text()).task.artifacts[0].parts[0].text;
  }
  expect([await send('a'), await send('a'), await send('b'), await send('a', node!.token)]).toEqual(
    [1, 2, 1, 1].map((turn) => `1250 in turn ${turn}\nDone.`),
  );
});
