/** The cost of a long conversation on a keeper's disk, and of waiting calls in an agent's memory. */
import { globSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createAgentKey, defineAgent, defineSkill, type RunningAgent, startAgents } from '../../../client.ts';
import { nodesAsProcesses } from '../../harness/nodes.ts';
import { runCommand } from '../../node/permissions/scene.ts';

const say = defineSkill({
  name: 'say',
  description: 'Adds a turn',
  state: { name: 'chat', initial: { text: '' } },
});
const wait = defineSkill({ name: 'wait', description: 'Waits for days', state: { name: 'waits' } });
const skills = [
  say.handle((text, _self, work) => {
    work.state.text += text;
    return String(work.state.text.length);
  }),
  wait.handle(async (text, self) => String(await (text ? self.approval(text) : self.sleep(3 * 86_400_000))), {
    concurrency: 200,
  }),
];
const mesh = nodesAsProcesses();
let self: RunningAgent;

beforeAll(async () => {
  const { agentUrl: url, agentToken: token } = await mesh.start({
    flags: ['--blob-store-bytes-max', '10000000'],
  });
  const connect = async () => ({ nodes: [{ url, token }], key: await createAgentKey() });
  self = (
    await startAgents([defineAgent({ name: 'chat', skills })], { connect, stateKey: await createAgentKey() })
  )[0]!;
});
afterAll(() => self.stop(0).then(mesh.stop));

test('after 2,000 turns and maintenance, a keeper holds at most three times the state', async () => {
  let stateBytes = 0;
  for (let turn = 0; turn < 2_000; turn++) {
    stateBytes = Number(await self.call(say, 'word '.repeat(30), { key: 'ada' }));
  }

  // The keepers would do this after ten minutes.
  await self.agent.queue('@state.chat').clear('done');
  await sleep(2_000);
  expect(await runCommand(mesh.nodes[0]!, 'compact', '--history')).toMatchObject({ code: 0 });

  const diskBytes = globSync(join(mesh.folder, 'n0/**')).reduce((sum, path) => sum + statSync(path).size, 0);
  console.log({ stateBytes, diskBytes });
  expect(diskBytes).toBeLessThanOrEqual(3 * stateBytes);
});

test('10,000 waiting calls cost the agent no memory', async () => {
  setFlagsFromString('--expose-gc');

  async function measureAfter(from: number, to: number): Promise<number> {
    const submit = (at: number) => self.submit(wait, at % 2 === 0 ? '' : 'May I?', { key: `k${at}` });
    for (let at = from; at < to; at += 500) {
      await Promise.all(Array.from({ length: 500 }, (_, more) => submit(at + more)));
    }
    while ((await self.agent.queue('@state.waits').stats()).delayed < to) await sleep(500);

    // Signals are freed by finalizers, which run after a collection.
    for (let round = 0; round < 4; round++) await sleep(200).then(() => runInNewContext('gc()'));
    return process.memoryUsage().heapUsed;
  }

  const before = await measureAfter(0, 2_000);
  const bytesPerCall = ((await measureAfter(2_000, 12_000)) - before) / 10_000;
  console.log({ bytesPerCall });
  expect(bytesPerCall).toBeLessThan(100);
  expect(JSON.parse((await runCommand(mesh.nodes[0]!, 'approvals', '--json')).text)).toHaveLength(6_000);
});
