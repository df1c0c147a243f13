/** The store of each release opens whole: its identity, its graph, its waiting mail and its queue. */
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { connectAgent, openMemory, readAgentKey } from '../../client.ts';
import { bin } from '../harness/command.ts';
import { nodesAsProcesses } from '../harness/nodes.ts';
import { isGate } from '../tiers.ts';
import { importClient, releases, unpackRelease } from './unpack-release.ts';

// The first release refuses variables that it does not know.
vi.stubEnv('AMPMESH_MODEL_URLS', undefined);

test.for(isGate ? (['0.1.0', '0.11.0'] as const) : releases)(
  'the store of %s opens whole',
  async (release) => {
    const mesh = nodesAsProcesses();
    onTestFinished(() => mesh.stop());
    const hasQueues = release !== '0.1.0';
    const old = await mesh.start({ command: unpackRelease(release, join(mesh.folder, 'release')) });
    const client = await importClient(release);
    const nodes = [{ url: old.agentUrl, token: old.agentToken }];

    const key = await client.createAgentKey();
    const away = await client.connectAgent({ nodes, name: 'away', key });
    away.close();

    const writer = await client.connectAgent({ nodes, name: 'writer', key: await client.createAgentKey() });
    const written = client.openMemory(writer, 'commons');
    await writer.propose('Check the pump', { to: away.did });
    if (hasQueues) await writer.queue('pumps').add('P-4', { id: 'task' });
    await written.counter('visits').add(3);
    await written.register('valve').set('open');
    await written.claim({ type: 'hypothesis', text: 'The pump leaks' });
    writer.close();
    await old.stop();

    const node = await mesh.restart(0, { command: bin });
    const agent = await connectAgent({
      nodes: [{ url: node.agentUrl, token: node.agentToken }],
      name: 'away',
      key: await readAgentKey(await key.export()),
    });
    onTestFinished(() => agent.close());
    const mail = new Promise((resolve) => agent.on('message', resolve));
    const memory = openMemory(agent, 'commons');

    expect(node.did).toBe(old.did);
    expect(await mail).toMatchObject({ from: writer.did, content: 'Check the pump' });
    expect(await memory.query()).toMatchObject([{ author: writer.did, body: { text: 'The pump leaks' } }]);
    expect([await memory.counter('visits').value(), await memory.register('valve').get()]).toEqual([
      3,
      'open',
    ]);
    if (!hasQueues) return;

    agent.queue('pumps').serve(({ value }) => `${value} works`);
    expect(await agent.queue('pumps').result('task')).toBe('P-4 works');
  },
);
