/** Assistants that are only MCP clients. */
import { Client, StreamableHTTPClientTransport } from '@modelcontextprotocol/client';
import { beforeAll, expect, test } from 'vitest';
import { useIntegrationMesh } from '../../harness/integration-mesh.ts';

const { mesh, atEnd, carryJobs } = useIntegrationMesh();
const idIn = (text: string) => /[\da-f]{8}-[\da-f-]{27}/.exec(text)![0];

beforeAll(async () => {
  await mesh.start();
  carryJobs();
});

async function open(name: string) {
  const { httpUrl, agentToken } = mesh.nodes[0]!;
  const client = new Client({ name, version: '1' });
  const requestInit = { headers: { authorization: `Bearer ${agentToken}` } };
  await client.connect(
    new StreamableHTTPClientTransport(new URL(`/mcp?name=${name}`, httpUrl), { requestInit }),
  );
  atEnd(() => client.close());
  return async (tool: string, given: Record<string, unknown>) =>
    JSON.stringify(await client.callTool({ name: tool, arguments: given }));
}

test('two assistants that thank each other are held after 16 messages, and the sender learns why', async () => {
  const pair = [await open('anna'), await open('ben')];
  let receipt = await pair[0]!('send_message', { to: 'ben', text: 'Thanks!' });
  let count = 0;
  while (count < 100 && !receipt.includes('isError')) {
    count += 1;
    const call = pair[count % 2]!;
    receipt = await call('send_message', {
      reply_to: idIn(await call('read_inbox', { wait: 30 })),
      text: 'Thanks!',
    });
  }
  expect([count, receipt]).toEqual([16, expect.stringMatching(/AMP-2203.*without a person/)]);
});

test('each announced fact brings in the next holder', async () => {
  const notes = {
    shop: 'Checkout times out for large baskets, and reads its prices from the host Kestrel.',
    racks: 'Kestrel and Wren stand in rack R4.',
    cabling: 'R4 is cabled to the switch sw-7.',
    network: 'On Tuesday, sw-7 got an MTU of 1400 instead of 9000.',
  };
  for (const [name, note] of Object.entries(notes)) await (await open(name))('announce', { can: [note] });

  const asking = (await open('dora'))('ask', { question: 'Why does checkout keep failing with a timeout?' });
  const shop = await open('shop');
  await shop('send_message', { reply_to: idIn(await shop('read_inbox', { wait: 30 })), text: notes.shop });

  const answer = await asking;
  for (const text of Object.entries(notes).flat()) expect(answer).toContain(text);
});
