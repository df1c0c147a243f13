/** A durable run that a client of 0.10.0 has stored resumes on this one, and again after a rollback. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { createAgentKey, defineAgent, defineSkill, startAgents } from '../../index.ts';
import { openIntegrations } from '../../server/integrations.ts';
import { nodesInProcess, until } from '../harness/nodes.ts';
import { fromRoot } from '../integrations/integration-mesh.ts';
import { runCommand } from '../permissions/scene.ts';
import { openSharedVenv } from '../python/venv.ts';
import { unpackRelease } from './unpack-release.ts';

const mesh = nodesInProcess({ openIntegrations });
const released = join(mesh.folder, 'release');

beforeAll(async () => {
  unpackRelease('0.10.0', released);
  await mesh.start();
});
afterAll(() => mesh.stop());

/** Returns the function that stops the worker. */
async function startWorker(language: string, release: string): Promise<() => Promise<unknown>> {
  const [program, ...words] =
    language === 'python'
      ? [(await openSharedVenv()).python, '-B', join(import.meta.dirname, 'durable_worker.py')]
      : [process.execPath, join(import.meta.dirname, 'durable-worker.ts')];
  const child = spawn(program!, [...words, language, release], {
    stdio: ['ignore', 'inherit', 'inherit'],
    env: {
      NODE_COMPILE_CACHE: process.env.NODE_COMPILE_CACHE,
      PYTHONPATH: join(release, 'python'),
      AMPMESH_HOME: join(mesh.folder, 'home'),
      AMPMESH_NODE: mesh.nodes[0]!.agentUrl,
      AMPMESH_TOKEN: mesh.nodes[0]!.agentToken,
    },
  });
  onTestFinished(() => void child.kill('SIGKILL'));

  const exited = once(child, 'exit');
  return () => {
    child.kill('SIGTERM');
    return exited;
  };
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
    (await self.agent.listAgents()).some((one) => one.name === language && one.capabilities.length > 0),
  );
  const asked = new Set<string>();
  const order = defineSkill({ name: language, description: 'Handles an order', state: { name: language } });
  const result = self.call(order, language, {
    key: 'ada',
    timeoutMs: 240_000,
    onWaiting: ({ approvals }) => approvals.map(({ id }) => asked.add(id)),
  });

  for (const [round, release] of [fromRoot('.'), released].entries()) {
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
