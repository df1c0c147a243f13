/** Real nodes of several releases: the oldest supported one takes part in everything, and an older one is refused. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import * as current from '../../client.ts';
import { oldestRelease } from '../../protocol/connections/releases.ts';
import { runCommand } from '../crdt/graph/real-disks.ts';
import { nodesAsProcesses, untilKnown } from '../harness/nodes.ts';
import { openSharedVenv } from '../python/venv.ts';
import { importClient, unpackRelease } from './unpack-release.ts';

function openMesh() {
  const mesh = nodesAsProcesses();
  onTestFinished(() => mesh.stop());
  return mesh;
}

async function writeClaim(agent: current.Agent, id: string): Promise<boolean> {
  const claim = { id, type: 'hypothesis', text: `The gate code is ${id}` } as const;
  const { items } = await agent.askNode({ type: 'claim', space: 'commons', claim });
  return (items as { isErasable: boolean }[])[0]!.isErasable;
}

const echoOf = (client: typeof current, owner: string) =>
  client.defineSkill({ name: `echo-${owner}`, description: `Repeats a text for ${owner}` });

test(`beside a node of ${oldestRelease}, both clients work at both nodes`, async () => {
  const mesh = openMesh();
  const nodes = {
    last: await mesh.start({ command: unpackRelease(oldestRelease, join(mesh.folder, 'release')) }),
    now: await mesh.start(),
  };

  const members = [];
  for (const [release, client] of Object.entries({ now: current, last: await importClient(oldestRelease) })) {
    for (const [place, node] of Object.entries(nodes)) {
      const name = `${release}-at-${place}`;
      const skills = [echoOf(client, name).handle((text) => text)];
      const [self] = await client.startAgents([client.defineAgent({ name, skills, onBallot: () => 'yes' })], {
        connect: async () => ({
          key: await client.createAgentKey(),
          nodes: [{ url: node.agentUrl, token: node.agentToken }],
        }),
      });
      onTestFinished(() => self!.stop(0));
      members.push({ name, client, self: self! });
    }
  }

  const agents = members.map(({ self }) => self.agent);
  const long = 'x'.repeat(300_000);
  for (const { name, client, self } of members) {
    await untilKnown(self.agent, agents);
    const others = members.map((member) => member.name).filter((other) => other !== name);

    for (const other of others) {
      expect(await self.call(echoOf(client, other), 'a'), `${name} calls ${other}`).toBe('a');
      expect((await self.call(echoOf(client, other), long)) === long, `${name} to ${other}`).toBe(true);
    }

    const parts = Object.fromEntries(others.map((other) => [other, echoOf(client, other).with(other)]));
    const { results } = await self.formCoalition({ goal: 'Repeat', parts });
    expect(results, name).toEqual(Object.fromEntries(others.map((other) => [other, other])));

    const { outcome } = await self.decide({ question: 'Go?', options: ['yes', 'no'], voters: others });
    expect(outcome, name).toBe('yes');

    await self.graph.set(name, 'state', 'up');
    expect(await self.graph.get(name, 'state'), name).toMatchObject({ value: 'up' });
    expect(await writeClaim(self.agent, name), name).toBe(true);
  }
});

test('claims that are written while a node joins can be erased', async () => {
  const mesh = openMesh();
  await mesh.start();
  const writer = await mesh.attach(0, 'writer');

  let hasJoined = false;
  const joining = mesh.start().then(async (node) => {
    await untilKnown(writer, [await mesh.attach(node, 'newcomer')]);
    hasJoined = true;
  });
  const plain: number[] = [];
  for (let count = 0; !hasJoined; count++) {
    if (!(await writeClaim(writer, `c${count}`))) plain.push(count);
    await sleep(20);
  }

  await joining;
  expect(plain).toEqual([]);
});

test('an older node is refused by a node and by both clients, and `doctor` names it', async () => {
  const mesh = openMesh();
  const now = await mesh.start();
  const old = await mesh.start({ command: unpackRelease('0.12.0', join(mesh.folder, 'release')) });

  await expect
    .poll(async () => (await runCommand(mesh.folder, now, 'doctor')).out.replace(/\s+/g, ' '), {
      interval: 1_000,
    })
    .toContain(`n1 runs release 0.12.0, but this mesh needs ${oldestRelease} or later`);

  const nodes = [{ url: old.agentUrl, token: old.agentToken }];
  await expect(current.connectAgent({ nodes, name: 'newer' })).rejects.toMatchObject({ code: 'AMP-1007' });

  const { python } = await openSharedVenv();
  const env = {
    ...process.env,
    AMPMESH_HOME: mesh.folder,
    AMPMESH_NODE: old.httpUrl,
    AMPMESH_TOKEN: old.agentToken,
  };
  const program = 'import ampmesh; ampmesh.Agent("python").run()';
  await expect(promisify(execFile)(python, ['-c', program], { env })).rejects.toThrow(
    /AMP-1007.*before 0\.13\.0/,
  );
});

test('`doctor` names an agent with an older library, and no other', async () => {
  const mesh = openMesh();
  const node = await mesh.start();
  const nodes = [{ url: node.agentUrl, token: node.agentToken }];
  const clients = {
    ancient: await importClient('0.12.0'),
    recent: await importClient(oldestRelease),
    current,
  };
  for (const [name, client] of Object.entries(clients)) {
    const agent = await client.connectAgent({ nodes, name, key: await client.createAgentKey() });
    onTestFinished(() => agent.close());
  }

  const { out } = await runCommand(mesh.folder, node, 'doctor');
  expect(out.replace(/\s+/g, ' ')).toMatch(/client library before 0\.13\.0[^:]*: ancient\./);
});
