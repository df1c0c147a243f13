/** Calls with a key on a node that changes between release 0.6.0 and this one, and workers behind a proxy. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, connect as connectSocket, createServer } from 'node:net';
import { join, resolve } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import { createAgentKey, defineAgent, defineSkill, type RunningAgent, startAgents } from '../../client.ts';
import { nodesAsProcesses, until } from '../harness/nodes.ts';
import { unpackRelease } from '../package/unpack-release.ts';
import { runCommand } from '../permissions/scene.ts';
import { createVenv } from '../python/venv.ts';

const mesh = nodesAsProcesses();
let self: RunningAgent;
afterAll(() => self.stop(0).then(mesh.stop));

test('a leader of 0.6.0 runs new agents, and keeps their waiting calls for the next upgrade', async () => {
  const state = { name: 'cart', initial: { notes: [] as string[] } };
  const add = defineSkill({ name: 'add', description: 'Adds to a cart', state, stream: true, live: true });
  const peek = defineSkill({ name: 'peek', description: 'Shows a cart', state, readOnly: true, live: true });
  const charge = vi.fn((text: string) => text);
  const onWarning = vi.fn();
  const skills = [
    peek.handle((_text, _self, work) => work.state.notes.join()),
    add.handle(async function* (text, own, work) {
      work.state.notes.push(await own.step('charge', () => charge(text)));
      if (text === 'ask') await own.approval('May I?');
      yield own.call(peek, '', { key: 'other' });
    }),
  ];

  const { agentUrl: url, agentToken: token } = await mesh.start();
  const restartAs = (command: string) =>
    mesh.nodes[0]!.kill().then(() => mesh.restart(0, { command, port: Number(new URL(url).port) }));
  const connect = async () => ({ nodes: [{ url, token }], key: await createAgentKey() });
  self = (
    await startAgents([defineAgent({ name: 'shop', skills })], {
      connect,
      stateKey: await createAgentKey(),
      onWarning,
    })
  )[0]!;

  const waiting = Promise.withResolvers<string>();
  const asked = Array.fromAsync(
    self.stream(add, 'ask', { key: 'ada', onWaiting: ({ approvals }) => waiting.resolve(approvals[0]!.id) }),
  );
  const approval = await waiting.promise;
  const earlier = unpackRelease('0.6.0', join(mesh.folder, 'release'));
  await self.submit(add, 'later', { key: 'bob', delayMs: 3_000 });

  await restartAs(earlier);
  expect(await Array.fromAsync(self.stream(add, 'now', { key: 'bob' }))).toEqual(['']);
  expect(onWarning).toHaveBeenCalledWith(expect.stringContaining('not recorded'));
  await expect(self.submit(add, '', { key: 'bob', idempotencyKey: 'a' })).rejects.toMatchObject({
    facts: { outcome: 'not-started' },
  });

  await restartAs(resolve('cli/ampmesh.js'));
  await until(async () => (await self.call(peek, '', { key: 'bob' })) === 'now,later');
  expect(await runCommand(mesh.nodes[0]!, 'approvals', 'approve', approval)).toMatchObject({ code: 0 });
  expect([await asked, charge.mock.calls.flat()]).toEqual([[''], ['ask', 'now', 'later']]);
});

const venv = await createVenv(mesh.folder);
await venv.install('websockets', 'cryptography');

const blockers = {
  typescript: [
    process.execPath,
    '--eval',
    `import { defineAgent, defineSkill, startAgents } from './client/index.ts';
    const block = defineSkill({ name: 'block', description: 'Blocks', state: { name: 'typescript' } });
    let count = 0;
    const handler = block.handle(() => {
      if (++count === 1) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 8000);
      return String(count);
    });
    await startAgents([defineAgent({ name: 'typescript', skills: [handler] })]);`,
  ],
  python: [
    venv.python,
    '-c',
    `import time
from ampmesh import Agent, Skill, State
agent, runs = Agent("python"), []
@agent.skill(Skill("block", "Blocks", state=State("python")))
async def block(text):
    time.sleep(0 if runs else 8)
    runs.append(text)
    return str(len(runs))
agent.run()`,
  ],
};

test.each(Object.entries(blockers))(
  'a blocked %s handler behind a proxy runs once',
  async (name, [program, ...words]) => {
    const { agentUrl, agentToken } = mesh.nodes[0]!;
    const proxy = createServer((client) =>
      client.once('data', (head) => {
        const node = connectSocket(Number(new URL(agentUrl).port), '127.0.0.1');
        node.write(String(head).replace('\r\n', '\r\nX-Forwarded-For: 192.0.2.1\r\n'));
        void Promise.allSettled([pipeline(client, node), pipeline(node, client)]);
      }),
    );
    await once(proxy.listen(0, '127.0.0.1'), 'listening');

    const AMPMESH_NODE = `ws://127.0.0.1:${(proxy.address() as AddressInfo).port}/amp/mesh`;
    const own = {
      AMPMESH_NODE,
      AMPMESH_TOKEN: agentToken,
      AMPMESH_HOME: join(mesh.folder, name),
      PYTHONPATH: 'python',
    };
    const worker = spawn(program!, words, {
      env: { ...process.env, ...own },
      stdio: ['ignore', 'ignore', 'inherit'],
    });
    onTestFinished(() => {
      worker.kill('SIGKILL');
      proxy.close();
    });

    expect(
      await self.call(defineSkill({ name: 'block', description: 'Blocks', state: { name } }), '', {
        key: 'a',
      }),
    ).toBe('1');
  },
);
