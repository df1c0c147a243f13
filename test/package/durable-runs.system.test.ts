/** A durable run that a client of 0.10.0 has stored resumes on this one, and again after a rollback. */
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { createAgentKey, defineAgent, defineSkill, startAgents } from '../../index.ts';
import { openIntegrations } from '../../server/integrations.ts';
import { fromRoot } from '../harness/integration-mesh.ts';
import { nodesInProcess, until } from '../harness/nodes.ts';
import { runCommand } from '../node/permissions/scene.ts';
import { startDurableWorker } from './start-durable-worker.ts';
import { unpackRelease } from './unpack-release.ts';

const mesh = nodesInProcess({ openIntegrations });
const released = join(mesh.folder, 'release');
const lastReleased = join(mesh.folder, 'last-release');

beforeAll(async () => {
  unpackRelease('0.10.0', released);
  unpackRelease('0.13.0', lastReleased);
  await mesh.start();
});
afterAll(() => mesh.stop());

/** Returns the function that stops the worker. */
function startWorker(language: string, release: string): Promise<() => Promise<unknown>> {
  const node = { url: mesh.nodes[0]!.agentUrl, token: mesh.nodes[0]!.agentToken };
  return startDurableWorker({ kind: 'durable', language, release, home: join(mesh.folder, 'home'), node });
}

test.each(['typescript', 'python'])('no recorded step repeats in %s', async (language) => {
  const acts: string[] = [];
  function act<Reply>(what: string, reply: Reply): Reply {
    acts.push(what);
    return reply;
  }
  const check = defineSkill({ name: 'check', description: 'Checks a parcel', readOnly: true });
  const checker = defineAgent({
    name: 'checker',
    skills: [check.handle(() => act('part', 'intact'))],
    onBallot: () => act('ballot', 'yes'),
    onBroadcast: () => act('offer', { offer: 'I check it', confidence: 0.9 }),
  });
  const nodes = [{ url: mesh.nodes[0]!.agentUrl, token: mesh.nodes[0]!.agentToken }];
  const connect = async () => ({ nodes, key: await createAgentKey() });
  const self = (await startAgents([checker], { connect }))[0]!;
  onTestFinished(() => self.stop(0));

  let stop = await startWorker(language, released);
  await until(async () =>
    (await self.agent.listAgents()).some((agent) => agent.name === language && agent.capabilities.length > 0),
  );
  const asked = new Set<string>();
  const order = defineSkill({ name: language, description: 'Handles an order', state: { name: language } });
  const result = self.call(order, language, {
    key: 'ada',
    timeoutMs: 240_000,
    onWaiting: ({ approvals }) => approvals.map(({ id }) => asked.add(id)),
  });

  for (const [round, release] of [fromRoot('.'), lastReleased].entries()) {
    await Promise.race([result, until(() => asked.size > round)]);
    await stop();
    stop = await startWorker(language, release);
    const approve = () => runCommand(mesh.nodes[0]!, 'approvals', 'approve', [...asked][round]!);
    await until(async () => (await approve()).code === 0);
  }

  const facts = ['checker', 'intact', 'yes', 'I check it', `${language} is late`, `${language}/late`];
  expect(JSON.parse(await result)).toEqual(language === 'python' ? [...facts, 0] : facts);
  expect(acts).toEqual(['part', 'ballot', 'offer']);
  await stop();
});
