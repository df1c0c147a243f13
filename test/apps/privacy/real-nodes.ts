/** The company on real nodes, with real tokens, databases and HTTP interfaces. The seed chooses the actions, but not their timing. */
import { globSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import { type Agent, connectAgent, createAgentKey } from '../../../client.ts';
import type { RunningNode } from '../../../node/start-node.ts';
import { openIntegrations } from '../../../server/integrations.ts';
import { runDetachedWork } from '../../../server/job-runner.ts';
import { createDraw } from '../../../sim/consensus/draw.ts';
import { nodesInProcess, until } from '../../harness/nodes.ts';
import { createCompany, findSecrets, type Nodes, type PrivateWorld } from './private-world.ts';

/** The company's time passes this much faster than real time. */
const speed = 20;

export async function onRealNodes(seed: number, play: (world: PrivateWorld) => Promise<void>): Promise<void> {
  const company = createCompany();
  const mesh = nodesInProcess({ openIntegrations });
  const tokens = new Map<string, string>();
  const agents: Agent[] = [];
  const offering: Agent[] = [];
  const runners: (() => Promise<void>)[] = [];
  const groups = new Map<string, readonly string[]>();

  function watch(node: RunningNode, place: number): void {
    const { transport, peer } = node;
    const send = transport.send.bind(transport);
    const publish = transport.publish.bind(transport);
    transport.send = (to, bytes) => {
      company.inspect(`node ${mesh.nodes.findIndex(({ did }) => did === to)}`, bytes, 'in a packet');
      send(to, bytes);
    };
    transport.publish = (topic, bytes) => {
      company.inspect('every node', bytes, `in ${topic}`);
      publish(topic, bytes);
    };
    company.watchAgents(place, peer);
    runners[place] = runDetachedWork(node);
  }
  const listFiles = (pattern: string) =>
    globSync(join(mesh.folder, pattern)).filter((file) => statSync(file).isFile());

  async function send(token: string, place: number, route: string, body?: object): Promise<string> {
    const [method, path] = route.split(' ') as [string, string];
    const headers = {
      authorization: `Bearer ${token}`,
      'content-type': 'application/json',
      accept: 'application/json, text/event-stream',
      // A restarted node has closed the earlier connections.
      connection: 'close',
    };
    const url = `${mesh.nodes[place]!.httpUrl}${path}`;
    return (await fetch(url, { method, headers, body: JSON.stringify(body) })).text();
  }
  const operate = async (route: string, body: object) =>
    JSON.parse(await send(mesh.nodes[0]!.token, 0, route, body));

  async function knowsAll(viewer: Agent): Promise<boolean> {
    const known = await viewer.listAgents(offering.map(({ did }) => did));
    return (
      known.filter((agent) => agent.isOnline && agent.capabilities.length > 0).length === offering.length
    );
  }
  const settle = () =>
    until(
      async () =>
        agents.every(({ isUp }) => isUp) && (await Promise.all(offering.map(knowsAll))).every(Boolean),
    );

  const random = createDraw(seed);
  const nodes: Nodes = {
    below: (count) => random.below(count),
    pass: (ms) => sleep(ms / speed),
    settle,
    async addPerson(name, limits) {
      const kind = limits ? { may: ['ask'], limits } : { may: ['join'], person: name };
      tokens.set(
        name,
        (await operate('POST /tokens', { name, expiresAt: Date.now() + 3_600_000, ...kind })).token,
      );
      await until(() => company.peers.every((peer) => peer.tokens.people.find(name) !== undefined));
    },
    async attach(person, name, place, capability) {
      const offered = capability && { capabilities: [{ text: '', ...capability }], threshold: 0 };
      const address = {
        url: mesh.nodes[place]!.agentUrl,
        token: person === 'server' ? mesh.nodes[place]!.agentToken : tokens.get(person)!,
      };
      const agent = await connectAgent({
        nodes: [address],
        name,
        key: await createAgentKey(),
        reconnectMs: Infinity,
        ...offered,
      });
      agents.push(agent);
      if (offered) offering.push(agent);
      return agent;
    },
    async setGroup(name, wanted) {
      const before = groups.get(name) ?? [];
      const changes = { join: wanted, leave: before.filter((space) => !wanted.includes(space)) };
      for (const [change, members] of Object.entries(changes)) {
        if (members.length > 0) {
          expect(await operate('POST /people', { change, name, members })).toEqual({ unheard: [] });
        }
      }
      groups.set(name, wanted);
    },
    async restart(place) {
      await runners[place]!();
      await mesh.nodes[place]!.stop();
      const port = Number(new URL(mesh.nodes[place]!.httpUrl).port);
      watch(await mesh.restart(place, { port }), place);
      await until(() => company.peers.every((peer) => peer.peers().length === 2));
      await settle();
    },
    async expectErased(isDeleted) {
      for (const file of listFiles('n2/**')) company.inspect('node 2', readFileSync(file), `in ${file}`);
      expect(await operate('POST /upkeep', { chore: 'purge' })).toMatchObject({
        runningCount: 0,
        unheard: [],
      });
      const files = listFiles('**');
      expect(files).toContain(join(mesh.folder, 'n1', 'doors.sqlite'));
      expect(files.filter((file) => findSecrets(readFileSync(file, 'latin1')).some(isDeleted))).toEqual([]);
    },
    async call(person, route, body) {
      const text = await send(tokens.get(person)!, person === 'mallory' ? 2 : 1, route, body);
      company.inspect(`agent ${person}`, text, `from ${route}`);
      return text;
    },
  };

  try {
    const { did } = await mesh.start();
    for (const _ of [1, 2]) await mesh.start({ operators: [did] });
    mesh.nodes.forEach(watch);
    await play({ ...company, ...nodes });
  } finally {
    for (const agent of agents) agent.close();
    await Promise.all(runners.map((stop) => stop()));
    await mesh.stop();
  }
}
