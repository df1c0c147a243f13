/** What stalled readers and open questions cost a node in a process of its own. It needs Linux. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type IncomingMessage, request } from 'node:http';
import { text } from 'node:stream/consumers';
import { bulkhead } from 'cockatiel';
import { expect, onTestFinished, test } from 'vitest';
import { type AgentDefinition, startAgents } from '../../../index.ts';
import { nodesAsProcesses } from '../../harness/nodes.ts';
import { agent, pause, range, skill } from './rig.ts';

const chat = skill('chat');

async function startDesk(heapMb: number, ...definitions: AgentDefinition[]) {
  const mesh = nodesAsProcesses({ execArgv: [`--max-old-space-size=${heapMb}`] });
  const node = await mesh.start();
  const agents = await startAgents(definitions, { nodes: [{ url: node.agentUrl, token: node.agentToken }] });
  onTestFinished(async () => {
    await Promise.all(agents.map((runningAgent) => runningAgent.stop(0)));
    await mesh.stop();
  });

  /** Resolves with a response that nobody reads yet. */
  async function post(thread: number, content: string, resume: object[] = []): Promise<IncomingMessage> {
    const headers = { authorization: `Bearer ${node.agentToken}` };
    const sent = request(`${node.httpUrl}/skills/chat?protocol=ag-ui`, {
      method: 'POST',
      headers,
      agent: false,
    });
    const messages = [{ id: 'm', role: 'user', content }];
    sent.end(JSON.stringify({ threadId: `t${thread}`, runId: `r${resume.length}`, messages, resume }));
    onTestFinished(() => void sent.destroy());

    const [response] = await once(sent, 'response');
    return response.on('error', () => undefined);
  }
  return { node, post };
}

const readEnd = async (response: IncomingMessage) =>
  JSON.parse((await text(response)).trim().split('data: ').at(-1)!);

function forEach<Value>(count: number, width: number, act: (at: number) => Promise<Value>): Promise<Value[]> {
  const limit = bulkhead(width, Infinity);
  return Promise.all(range(count).map((at) => limit.execute(() => act(at))));
}

/** Linux counts in ticks of 10 ms. */
function readCpuMs(pid: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]!.split(' ');
  return 10 * (Number(fields[11]) + Number(fields[12]));
}

test('a node with a heap of 384 MB outlives 500 stalled readers, and a fast one gets 9 MB', async () => {
  const { node, post } = await startDesk(
    384,
    agent(
      'desk',
      chat.handle((length) => 'x'.repeat(Number(length))),
    ),
  );

  await forEach(500, 4, async (thread) => {
    const response = await post(thread, '3900000');
    // The result has reached the node once it has begun to send it.
    for (let seen = ''; !seen.includes('xxx'); seen += response.read() ?? '') {
      await once(response, 'readable');
    }
  });

  expect((await readEnd(await post(500, '9000000'))).result).toHaveLength(9_000_000);
  console.log(/VmHWM.*/.exec(readFileSync(`/proc/${node.pid}/status`, 'utf8'))![0]);
});

test('10,000 open questions, two calls below AG-UI, cost under 5 % of a core', async () => {
  const book = skill('book');
  const { node, post } = await startDesk(
    1_024,
    agent(
      'desk',
      chat.handle((name, self) => self.call(book, name)),
    ),
    agent(
      'booker',
      book.handle(async (name, self) => `${name} ${await self.askUser('Which seat?')}`),
    ),
  );
  const ends = await forEach(10_000, 50, async (thread) => readEnd(await post(thread, `user${thread}`)));

  await pause(30_000);
  const before = [node.pid, process.pid].map(readCpuMs);
  await pause(60_000);
  const [ofNode, ofAgents] = [node.pid, process.pid].map(
    (pid, at) => (readCpuMs(pid) - before[at]!) / 60_000,
  );
  console.table({ ofNode, ofAgents });
  expect(ofNode! + ofAgents!).toBeLessThan(0.05);

  await forEach(10_000, 50, async (thread) => {
    const answer = { interruptId: ends[thread].outcome.interrupts[0].id, status: 'resolved', payload: '12A' };
    expect((await readEnd(await post(thread, `user${thread}`, [answer]))).result).toBe(`user${thread} 12A`);
  });
});
