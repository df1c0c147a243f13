/** Requests that shared documents answer, beside skills that resemble them. */
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import * as z from 'zod';
import { ask, createAgentKey, defineAgent, defineSkill, startAgents } from '../../../client.ts';
import { nodesInProcess } from '../../harness/nodes.ts';
import { startOwner, writeFiles } from '../documents/owners.ts';
import { createScript, startLead } from './scripted-lead.ts';

const policy = `# Travel policy

The packing list for a trade fair has 3 banners. The company pays for a taxi to the airport up to 40 euros.`;

test('skills that resemble a question leave it to the documents, and an order still reaches them', async () => {
  const mesh = nodesInProcess({ embedder: 'builtin' });
  onTestFinished(mesh.stop);
  const node = await mesh.start();
  const nodes = [{ url: node.agentUrl, token: node.agentToken }];

  const folder = writeFiles(join(mesh.folder, 'office'), { 'travel.md': policy });
  const owner = await startOwner(await mesh.attach(0, 'office'), join(mesh.folder, 'owner'), { folder });
  onTestFinished(owner.stop);

  const ran: string[] = [];
  const list = defineSkill({ name: 'packing_list', description: 'Writes a packing list', readOnly: true });
  const taxi = defineSkill({
    name: 'taxi_booking',
    description: 'Books a taxi to the airport',
    readOnly: true,
    input: z.object({ time: z.string() }),
    output: z.object({ id: z.number() }),
  });
  const started = await startAgents(
    [
      defineAgent({ name: 'guide', skills: [list.handle(() => 'Socks.')] }),
      defineAgent({ name: 'taxis', skills: [taxi.handle(({ time }) => ({ id: ran.push(time) }))] }),
    ],
    { connect: async () => ({ nodes, key: await createAgentKey() }), stateKey: await createAgentKey() },
  );
  onTestFinished(async () => void (await Promise.all(started.map((agent) => agent.stop()))));

  const script = createScript();
  onTestFinished((await startLead(nodes, script)).stop);
  const asker = await mesh.attach(0, 'asker');
  const endOf = async (query: string) => (await ask(asker, { query, quietMs: 0, offerWindowMs: 5_000 })).end;

  script.answer = 'The company pays for a taxi to the airport up to 40 euros [1].';
  expect([
    await endOf('What is on the packing list for a trade fair, and who pays for a taxi to the airport?'),
    await endOf('Who pays for a taxi to the airport, in the packing list?'),
  ]).toEqual(['complete', 'complete']);

  script.steps = [{ skill: 'taxi_booking', input: () => ({ time: '7:00' }) }];
  await endOf('Write the packing list for a trade fair, and then book a taxi to the airport');
  expect(ran).toEqual(['7:00']);
});
