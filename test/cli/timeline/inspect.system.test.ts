/** Each mechanism can be inspected, with an agent that sends only what the protocol page shows. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import * as Y from 'yjs';
import * as z from 'zod';
import { describeLookups } from '../../../cli/inspect/describe-lookups.ts';
import { createAgentKey, defineAgent, defineSkill, startAgents } from '../../../client.ts';
import type { BucketLookup } from '../../../discovery/query.ts';
import { nodesInProcess, until } from '../../harness/nodes.ts';
import { ServiceMachine } from '../../harness/service-machine.ts';
import { openSharedVenv } from '../../python/venv.ts';

const mesh = nodesInProcess();
const user = new ServiceMachine(join(mesh.folder, 'user'));
const received: Record<string, unknown>[] = [];
let socket: WebSocket;

/** The messages that the page's agent sends, by type. */
function readExchange(): ReadonlyMap<string, object> {
  const page = readFileSync(join(import.meta.dirname, '../../../docs/reference/protocol.md'), 'utf8');
  const section = page.split('## A bid, a claim and a vote')[1]!.split('\n#')[0]!;
  const sent = [...section.matchAll(/^→ (\{.*\})/gm)].map(([, text]) => JSON.parse(text!));
  return new Map(sent.map((message) => [message.type, message]));
}

function startRover({ agentUrl, agentToken }: { agentUrl: string; agentToken: string }): void {
  const exchange = readExchange();
  const send = (type: string, ids = {}) => socket.send(JSON.stringify({ ...exchange.get(type), ...ids }));
  socket = new WebSocket(agentUrl, 'amp.v1.json');
  socket.onopen = () => send('join', { token: agentToken });
  socket.onmessage = ({ data }) => {
    const message = JSON.parse(data);
    const { type, id, from: to, task, fencing, space, decision } = message;
    received.push(message);
    if (type === 'cfp') send('bid', { to, task });
    if (type === 'award') send('result', { to, task, fencing });
    if (type === 'award') send('claim');
    if (type === 'invite') send('accept', { to, space, invitation: id });
    if (type === 'ballot') send('vote', { decision });
  };
}

beforeAll(async () => {
  await mesh.startSome(2);
  const { agentUrl: url, token } = mesh.nodes[0]!;
  Object.assign(user.env, { AMPMESH_NODE: url, AMPMESH_TOKEN: token });
  startRover(mesh.nodes[1]!);

  const probe = defineSkill({
    name: 'probe',
    description: 'Measures soil moisture',
    output: z.object({ moisture: z.number() }),
  });
  const drone = defineAgent({
    name: 'drone',
    skills: [probe.handle(() => ({ moisture: 11 }))],
    onBid: () => 0.5,
    onBallot: () => 'yes',
  });
  const connect = async () => ({ key: await createAgentKey(), nodes: [{ url, token }] });
  const agents = await startAgents([defineAgent({ name: 'grower', onBallot: () => 'yes' }), drone], {
    connect,
  });
  const grower = agents[0]!;

  const scouts = await grower.find('measures soil moisture', { count: 2 });
  await grower.formCoalition({ goal: 'Survey the farm', parts: { north: probe.with('north') } });
  await grower.decide({ question: 'Water it?', options: ['yes', 'no'], voters: [...scouts, 'grower'] });
  return () => Promise.all(agents.map((agent) => agent.stop(0)));
});

afterAll(async () => {
  socket.close();
  await mesh.stop();
});

test('the timeline has the bid, the claim and the vote of a bare WebSocket agent, but not for an outsider', async () => {
  const timeline = await user.untilOutput(/rover +claims: The north field is dry/, 'events');
  expect(timeline).toMatch(
    /rover +bids 0.80[\s\S]*rover +wins "north" \(the best score[\s\S]*rover +votes no/,
  );

  const outsider = await user.run('events', '--json', '--token', mesh.nodes[0]!.agentToken);
  expect(outsider).toContain('agent-joined');
  expect(outsider).not.toMatch(/Survey|north|Water|ballot|"work"/);
});

test('decisions ID lists each ballot, on the node of any voter', async () => {
  await until(() => mesh.nodes[1]!.peer.decisions.list()[0]?.outcome === 'yes');
  const { agentUrl, token, peer } = mesh.nodes[1]!;
  const shown = await user.run(
    'decisions',
    peer.decisions.list()[0]!.decision,
    '--node',
    agentUrl,
    '--token',
    token,
  );
  expect(shown).toMatch(/drone\W+yes\W+yes\W+grower\W+yes\W+yes\W+rover\W+no\W+yes/);
});

test('the stock yjs package opens an export', async () => {
  const document = new Y.Doc();
  Y.applyUpdate(document, await buffer(user.spawn(['graph', 'export', '--format', 'yjs']).stdout!));

  const { entities } = JSON.parse(await user.run('graph', 'export'));
  expect(entities).toMatchObject([{ body: { text: 'The north field is dry' } }]);
  expect([...document.getMap('entities').values()]).toEqual(entities);
});

test.each([
  { type: 'claim', claim: { type: 'hypothesis', text: 'No space' } },
  { type: 'subscribe', subscription: 'g', filter: { topic: 'graph' } },
])('a $type without a space gets an error that names the commons', async (message) => {
  received.length = 0;
  socket.send(JSON.stringify(message));
  await until(() => received.some(({ type }) => type === 'error'));
  expect(received.find(({ type }) => type === 'error')!.message).toContain('"commons"');
});

test('a Python requester reports its coalition', async () => {
  const program = `
import asyncio
from ampmesh import Agent, Skill
from pydantic import BaseModel

class Soil(BaseModel):
    moisture: float

async def main():
    async with Agent("planter") as agent:
        await agent.form_coalition("Sow", {"east": Skill("probe", "Measures soil moisture", output=Soil).with_input("east")})

asyncio.run(main())`;
  const python = user.spawnProgram([(await openSharedVenv()).python, '-c', program]);
  expect(String(await buffer(python.stderr!))).toBe('');

  expect(await user.run('events')).toMatch(
    /planter +calls for bids: Sow[\s\S]*rover +wins "east" \(the best score, 0.32 against 0.13 for drone[^)]*\)[\s\S]*planter +has all results/,
  );
});

test('a search explains the hops of its DHT lookups', async () => {
  const dht = nodesInProcess({ index: 'dht' });
  onTestFinished(() => dht.stop());
  await dht.startSome(3);
  const agent = await dht.attach(0, 'seeker');
  await until(() => dht.nodes[0]!.peer.peers().length === 2);

  // For one skill, so small a mesh would ask each node without a lookup.
  const skills = ['soil', 'law', 'travel', 'music', 'taxes', 'software', 'cooking', 'medicine'];
  async function explainSearch(): Promise<string> {
    const { explain } = await agent.query('discover', undefined, { skills, hops: true });
    const nameOf = (node: string) => `n${dht.nodes.findIndex(({ peer }) => peer.self === node)}`;
    return describeLookups(explain!.lookups as BucketLookup[], nameOf).join('\n');
  }
  await expect
    .poll(explainSearch, { interval: 1_000 })
    .toMatch(/ 1\W+n[12]\W+own routing table\W+[\d.e-]+\W+yes/);

  const flags = ['--explain', '--node', dht.nodes[0]!.agentUrl, '--token', dht.nodes[0]!.token];
  expect(await user.run('discover', 'soil', ...flags)).toMatch(
    /Lookup of the bucket|asks each node directly/,
  );
});

test('help explains a subcommand', async () => {
  expect(await user.run('help', 'sim', 'watch')).toContain('Usage: ampmesh sim watch');
});
