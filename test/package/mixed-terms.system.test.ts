/** A request's budget, user and questions pass between both languages, libraries and nodes of this release and the last one. */
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { CallInit } from '../../client/define/types.ts';
import * as current from '../../client.ts';
import { oldestRelease } from '../../protocol/connections/releases.ts';
import { useRealNodes } from '../client/requests/real-nodes.ts';
import { createProvider } from '../client/requests/scripted-provider.ts';
import { spawnNode } from '../harness/command.ts';
import { fromRoot } from '../harness/integration-mesh.ts';
import { until } from '../harness/nodes.ts';
import { startDurableWorker } from './start-durable-worker.ts';
import { importClient, unpackRelease } from './unpack-release.ts';

type Client = typeof current;

const nodes = useRealNodes();
const { scene } = nodes;
const sides = ['now', 'last'] as const;

const planOf = (client: Client, name: string) =>
  client.defineSkill({ name: `plan-${name}`, description: `Plans a trip at ${name}` });
const bookOf = (client: Client, name: string) =>
  client.defineSkill({ name: `book-${name}`, description: `Books a trip at ${name}` });

/** A route lists agents. `plan` begins a request, and each `book` passes it on, until the last one uses its terms. */
function defineTravelAgent(client: Client, name: string, usersFrom: readonly string[]) {
  function callNext(route: string, self: current.Self, init?: CallInit) {
    const [next, ...rest] = route.split(' ');
    return self.call(bookOf(client, next!), rest.join(' '), init);
  }

  const plan = planOf(client, name).handle(async (route, self) => {
    const bills: number[] = [];
    const result = await callNext(route, self, {
      user: 'ada',
      budget: { calls: 2 },
      onQuestion: () => '12A',
      onUsage: ({ calls }) => void bills.push(calls),
    });
    return `${result}, ${bills.at(-1)} billed`;
  });

  const book = bookOf(client, name).handle(
    async (route, self, { user }) => {
      if (route) return callNext(route, self);

      const seat = await self.askUser('Which seat?');
      let count = 0;
      while (count < 5 && (await self.llm('Think').catch(acceptSpentBudget))) count++;
      return `${user}, ${seat}, ${count} answers`;
    },
    { usersFrom },
  );

  return client.defineAgent({ name, skills: [plan, book] });
}

async function startNodes(release: string) {
  await scene.start(1, []);
  const { folder, mesh } = scene.mesh;
  const now = scene.mesh.nodes[0]!;
  const last = await spawnNode({
    command: unpackRelease(oldestRelease, release),
    name: 'last',
    data: join(folder, 'last'),
    mesh,
    bootstrap: now.transport.addresses(),
    flags: ['--operators', now.did],
  });
  scene.atEnd(last.kill);
  return { now, last };
}

/** Starts an agent for each language, library and node, and returns their names. */
async function startTravelAgents(): Promise<string[]> {
  const home = join(scene.mesh.folder, 'home');
  const releases = { now: fromRoot('.'), last: join(scene.mesh.folder, 'release') };
  const places = await startNodes(releases.last);
  const clients = { now: current, last: await importClient(oldestRelease) };
  const usersFrom = [places.now.did, places.last.did];
  const names: string[] = [];

  for (const library of sides) {
    for (const place of sides) {
      const node = { url: places[place].agentUrl, token: places[place].agentToken };
      const client = clients[library];
      const inTypeScript = `ts-${library}-at-${place}`;
      const inPython = `py-${library}-at-${place}`;

      const [self] = await client.startAgents([defineTravelAgent(client, inTypeScript, usersFrom)], {
        connect: async () => ({ key: await client.createAgentKey(), nodes: [node] }),
      });
      onTestFinished(() => self!.stop(0));

      const worker = { kind: 'travel', language: 'python', name: inPython, words: usersFrom } as const;
      await startDurableWorker({ ...worker, release: releases[library], home, node });
      names.push(inTypeScript, inPython);
    }
  }
  return names;
}

test(`budgets, users and questions cross nodes and libraries of ${oldestRelease} in both directions`, async () => {
  const names = await startTravelAgents();
  const provider = createProvider(() => ({ words: 'Fine.' }));
  await nodes.shareProvider(provider.serve);
  const user = await nodes.start(current.defineAgent({ name: 'user' }));
  await until(async () => {
    const agents = await user.agent.listAgents();
    return names.every((name) =>
      agents.some((agent) => agent.name === name && agent.capabilities.length > 0),
    );
  });

  for (const caller of names) {
    const others = names.filter((name) => name !== caller);

    for (const route of others.flatMap((other) => [other, `${other} ${caller}`])) {
      const countBefore = provider.calls.length;
      const result = await user.call(planOf(current, caller), route).catch(String);

      expect
        .soft([result, provider.calls.length - countBefore], `${caller} ${route}`)
        .toEqual(['ada, 12A, 2 answers, 2 billed', 2]);
    }
  }
});

function acceptSpentBudget(error: unknown): undefined {
  expect(error).toMatchObject({ code: 'AMP-2102' });
  return undefined;
}
