/** A coalition hires a real command and an MCP assistant by description, under the rules of a call. */
import { Client, StreamableHTTPClientTransport } from '@modelcontextprotocol/client';
import { beforeAll, expect, test } from 'vitest';
import { type AgentDefinition, defineAgent, defineSkill, type Self, startAgents } from '../../../client.ts';
import { ampmesh, untilAble, useIntegrationMesh } from '../../harness/integration-mesh.ts';
import { until } from '../../harness/nodes.ts';
import { callRoute } from '../../web/scene.ts';

const { mesh, launch, atEnd } = useIntegrationMesh();
const assistant = new Client({ name: 'anna', version: '1' });
const erased: string[] = [];
let chair: Self;
let gated: Self;

const useTool = async (name: string, given: Record<string, unknown>) =>
  JSON.stringify(await assistant.callTool({ name, arguments: given }));

async function startOn(at: number, definition: AgentDefinition) {
  const { agentUrl: url, agentToken: token } = mesh.nodes[at]!;
  const [agent] = await startAgents([definition], { nodes: [{ url, token }] });
  atEnd(() => agent!.stop(0));
  return agent!;
}

/** Waits for a request for approval at a node, and answers it. */
async function answer(at: number, verdict: 'approve' | 'deny'): Promise<void> {
  const node = mesh.nodes[at]!;
  const findOpen = () => node.peer.approvals.list().find((approval) => approval.answer === undefined);
  await until(() => findOpen() !== undefined);
  expect((await callRoute(node, `/approvals/${findOpen()!.id}`, { verdict })).ok).toBe(true);
}

beforeAll(async () => {
  const { httpUrl, agentToken } = await mesh.start();
  await mesh.start({ gates: ['award'] });
  const flags = ['--name', 'printer', '--can', 'Prints shipping labels'];
  launch([...ampmesh, 'agent', 'run', ...flags, '--', 'sh', '-c', 'grep -o Lisbon | head -1']);

  const requestInit = { headers: { authorization: `Bearer ${agentToken}` } };
  await assistant.connect(
    new StreamableHTTPClientTransport(new URL('/mcp?name=anna', httpUrl), { requestInit }),
  );
  atEnd(() => assistant.close());
  await useTool('announce', { can: ['Translates words into French'] });

  const erase = defineSkill({ name: 'erase', description: 'Erases old backups', llm: 'named' });
  await startOn(
    0,
    defineAgent({ name: 'janitor', skills: [erase.handle((text) => `${erased.push(text)}`)] }),
  );
  chair = await startOn(0, defineAgent({ name: 'chair' }));
  chair.agent.calls.chooser = 'llm';
  gated = await startOn(1, defineAgent({ name: 'gated' }));
  await untilAble(gated.agent, 'printer-0');
}, 120_000);

const label = { description: 'Print a shipping label', input: 'To Lisbon' };

test('a command and an assistant do their parts, and their spending is unknown', async () => {
  const word = { description: 'Translate into French', input: 'teapot' };
  const forming = chair.formCoalition({ goal: 'A parcel', parts: { label, word } });

  const inbox = await useTool('read_inbox', { wait: 30 });
  expect(inbox).toContain('teapot');
  expect(inbox).toContain(word.description);
  await useTool('send_message', { reply_to: /[\da-f]{8}-[\da-f-]{27}/.exec(inbox)![0], text: 'théière' });

  expect(await forming).toMatchObject({
    results: { label: 'Lisbon', word: 'théière' },
    workers: { label: 'printer-0', word: 'anna' },
    usage: { calls: 0, unknown: ['anna', 'printer-0'] },
  });
});

type Hire = (self: Self, part: typeof label) => Promise<unknown>;

const ways: [string, Hire][] = [
  ['call', (self, { description, input }) => self.call(description, input)],
  [
    'coalition',
    async (self, input) => (await self.formCoalition({ goal: 'Work', parts: { one: input } })).results.one,
  ],
];

test.each(ways)('a %s runs a guarded skill only by its name, and with approval', async (_, hire) => {
  erased.length = 0;
  await expect(hire(chair, { description: 'Erase old backups', input: 'April' })).rejects.toMatchObject({
    code: 'AMP-1406',
  });

  const denied = hire(chair, { description: 'erase', input: 'May' });
  await Promise.all([expect(denied).rejects.toThrow(/denied/), answer(0, 'deny')]);
  await Promise.all([hire(chair, { description: 'erase', input: 'June' }), answer(0, 'approve')]);
  expect(erased).toEqual(['June']);
});

test.each(ways)("a gate holds a %s's task for a command until a person approves", async (_, hire) => {
  await Promise.all([expect(hire(gated, label)).resolves.toBe('Lisbon'), answer(1, 'approve')]);
});
