/** Workflows on real nodes with the DHT index, where a node lists other nodes' agents without their capabilities. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { listUnguarded } from '../../../apps/workflows/patterns/team-step.ts';
import {
  type Agent,
  type AgentKey,
  carryFlows,
  connectAgent,
  openFlows,
  serveWork,
  type WrittenStep,
} from '../../../client.ts';
import type { RunningNode } from '../../../node/start-node.ts';
import { nodesInProcess, until } from '../../harness/nodes.ts';

const capability = 'Deletes old backups of the database';
const mesh = nodesInProcess({ index: 'dht' });
const agents: Agent[] = [];
let owner: Agent;
let worker: Agent;

async function host(node: RunningNode, name: string, key?: AgentKey): Promise<Agent> {
  const agent = await connectAgent({
    nodes: [{ url: node.agentUrl, token: node.token }],
    name,
    ...(key && { key }),
  });
  agents.push(agent);
  return agent;
}

async function run(step: WrittenStep, never: string) {
  const flows = openFlows(owner);
  return flows.result(await flows.start({ steps: { step }, rules: { never } }));
}

beforeAll(async () => {
  const near = await mesh.start();
  carryFlows(await host(near, 'runner'), { connect: (key) => host(near, 'asker', key) });
  owner = await host(near, 'owner');
  worker = await host(await mesh.start(), 'cleaner');
  serveWork(worker, { work: () => 'Deleted.' });
  await worker.announce({ text: capability, version: { name: 'read-only', trafficShare: 1 } });
  await until(async () => (await owner.discover(capability))[0]?.hits.length === 1);
});

afterAll(async () => {
  for (const agent of agents) agent.close();
  await mesh.stop();
});

test('a rule matches the capability of an agent that a step names', async () => {
  const step = { ask: 'Make room', who: worker.did };
  expect((await run(step, 'order hardware')).output).toBe('Deleted.');
  expect((await run(step, 'delete backups')).reason).toContain('never: delete backups');
});

test('an agent that matches a rule cannot join a team', async () => {
  const list = (never: string) =>
    listUnguarded({ agent: owner, rules: async () => [{ never: [never], person: [] }] }, capability);
  expect(await list('order hardware')).toEqual([worker.did]);
  expect(await list('delete backups')).toEqual([]);
});
