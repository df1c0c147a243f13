/**
 * Measures 100 users who stream at once, each through two nested agents. The baseline is the same request without events.
 * The node is a process, and the agents, the provider and the users share this one. It needs Linux.
 */
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import OpenAI from 'openai';
import { expect, onTestFinished, test } from 'vitest';
import { startAgents } from '../../../index.ts';
import { nodesAsProcesses } from '../../harness/nodes.ts';
import { agent, range, skill } from './rig.ts';
import { createProvider } from './scripted-provider.ts';

const userCount = 100;
const tokenCount = 200;
const tokenMs = 50;
const words = 'word '.repeat(tokenCount);

function readCpuMs(pid: number): number {
  const lines = readdirSync(`/proc/${pid}/task`).map((task) =>
    readFileSync(`/proc/${pid}/task/${task}/schedstat`, 'utf8'),
  );
  return lines.reduce((sum, line) => sum + Number.parseInt(line, 10) / 1e6, 0);
}

test('100 users get all their tokens', async () => {
  const mesh = nodesAsProcesses();
  const node = await mesh.start();
  const provider = createServer(createProvider(() => ({ words, wordMs: tokenMs })).serve).listen(
    0,
    '127.0.0.1',
  );
  await once(provider, 'listening');
  const baseURL = `http://127.0.0.1:${(provider.address() as AddressInfo).port}/v1`;

  const chat = skill('chat');
  const write = skill('write', { concurrency: userCount });
  const writing = write.handle(async (content, self) => {
    const client = new OpenAI({ ...self.modelClient({ show: true }), baseURL });
    const stream = client.chat.completions.stream({
      model: 'scripted',
      messages: [{ role: 'user', content }],
    });
    return String((await stream.finalContent())?.length);
  });
  const definitions = [
    agent(
      'front',
      chat.handle((text, self) => self.call(write, text)),
    ),
    agent('writer', writing),
  ];
  const agents = await startAgents(definitions, { nodes: [{ url: node.agentUrl, token: node.agentToken }] });
  onTestFinished(async () => {
    await Promise.all(agents.map((runningAgent) => runningAgent.stop(0)));
    provider.close().closeAllConnections();
    await mesh.stop();
  });

  async function ask(user: number, hasEvents: boolean): Promise<void> {
    const run = { threadId: 't', runId: 'r', messages: [{ id: 'm', role: 'user', content: 'Write' }] };
    const response = await fetch(
      `${node.httpUrl}/skills/chat${hasEvents ? `?protocol=ag-ui&user=u${user}` : ''}`,
      {
        method: 'POST',
        headers: { authorization: `Bearer ${node.agentToken}` },
        body: hasEvents ? JSON.stringify(run) : 'Write',
      },
    );

    const text = await response.text();
    expect(text).toContain(`"${words.length}"`);
    if (hasEvents) expect(text.match(/word /g)).toHaveLength(tokenCount);
  }

  async function measure(hasEvents: boolean) {
    const read = () => [performance.now(), readCpuMs(node.pid), readCpuMs(process.pid)];
    const before = read();
    await Promise.all(range(userCount).map((user) => ask(user, hasEvents)));
    const [ms, nodeMs, ownMs] = read().map((value, at) => Math.round(value - before[at]!));
    return { ms, nodeMs, ownMs };
  }

  await measure(true);
  console.table({ 'without events': await measure(false), 'with AG-UI': await measure(true) });
});
