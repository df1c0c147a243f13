/** Requesters, bidders and real nodes of 0.9.0 and of today, in every pairing. */
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import * as today from '../../client.ts';
import { nodesAsProcesses, until } from '../harness/nodes.ts';
import { unpackRelease } from '../package/unpack-release.ts';
import { form } from './studio.ts';
import { range } from './workload.ts';

const releases = ['0.9.0', 'today'] as const;
const mesh = nodesAsProcesses();
const clients: (typeof today)[] = [];

beforeAll(async () => {
  await mesh.start({ command: unpackRelease('0.9.0', join(mesh.folder, 'old')) });
  await mesh.start();
  clients.push(await import(join(mesh.folder, 'old/client/index.ts')), today);
});
afterAll(() => mesh.stop());

async function start(client: number, node: number, definition: today.AgentDefinition) {
  const { startAgents, defineAgent, createAgentKey } = clients[client]!;
  const { agentUrl: url, agentToken: token } = mesh.nodes[node]!;
  const connect = async () => ({ key: await createAgentKey(), nodes: [{ url, token }] });
  const [running] = await startAgents([defineAgent(definition)], { connect });
  onTestFinished(() => running!.stop(0));
  return running!;
}

const pairings = range(16, (bits) => {
  const sides = range(4, (at) => (bits >> at) & 1) as [number, number, number, number];
  return [sides.map((side) => releases[side]).join(', '), `saw${bits}`, sides] as const;
});

test.each(pairings)(
  'requester, its node, bidder, its node: %s',
  async (_, name, [asking, askingNode, bidding, biddingNode]) => {
    const saw = today.defineSkill({ name, description: 'Saws a plank' });
    const released = Promise.withResolvers<string>();
    const ran: string[] = [];
    const handler = saw.handle(
      async (plank, _self, { space }) => {
        ran.push(plank);
        await space?.post({ type: 'proposal', content: plank });
        return space ? `${plank} is cut` : released.promise;
      },
      { concurrency: 1 },
    );
    await start(bidding, biddingNode, { name: `${name}-worker`, skills: [handler] });
    const requester = await start(asking, askingNode, { name: `${name}-requester` });

    const call = requester.call(saw, 'first');
    await until(() => ran.length === 1);
    // Only today's requester waits for a busy bidder.
    setTimeout(released.resolve, 500, 'free');
    if (releases[asking] !== 'today') await call;

    const { results } = await form(requester, [saw.with('oak'), saw.with('elm')]);
    expect([await call, results]).toEqual(['free', { p0: 'oak is cut', p1: 'elm is cut' }]);
    expect(ran.sort()).toEqual(['elm', 'first', 'oak']);
  },
);
