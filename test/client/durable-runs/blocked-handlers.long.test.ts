/** Calls with a key, and workers behind a proxy. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, connect as connectSocket, createServer } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { createAgentKey, defineAgent, defineSkill, type RunningAgent, startAgents } from '../../../client.ts';
import { nodesAsProcesses } from '../../harness/nodes.ts';
import { createVenv } from '../../python/venv.ts';

const mesh = nodesAsProcesses();
const node = await mesh.start();
const [self] = (await startAgents([defineAgent({ name: 'caller' })], {
  connect: async () => ({
    nodes: [{ url: node.agentUrl, token: node.agentToken }],
    key: await createAgentKey(),
  }),
})) as [RunningAgent];
afterAll(() => self.stop(0).then(mesh.stop));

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
