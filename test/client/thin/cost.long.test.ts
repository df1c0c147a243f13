/** The memory that idle thin agents take in their node, beside TypeScript agents. */
import { once } from 'node:events';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocket } from 'ws';
import {
  type AgentDefinition,
  createAgentKey,
  defineAgent,
  defineSkill,
  startAgents,
} from '../../../client.ts';
import type { NodeProcess } from '../../../node/local/spawn-node.ts';
import { nodesAsProcesses } from '../../harness/nodes.ts';
import { measureNode, probeFlags } from '../../node/cluster/measure-node.ts';
import type { Frame } from './thin-client.ts';

const skillOf = (name: string) => ({ name, description: 'Measures soil moisture', readOnly: true });

async function startDefined({ agentUrl: url, agentToken: token }: NodeProcess, definition: AgentDefinition) {
  const connect = async () => ({ nodes: [{ url, token }], key: await createAgentKey() });
  const [agent] = await startAgents([defineAgent(definition)], { connect });
  onTestFinished(() => agent!.stop(0));
  return agent!;
}

/** `ThinClient` checks every frame against its schema, which would count as the cost of a thin agent. */
async function startThin({ agentUrl, agentToken: token }: NodeProcess, given: Frame) {
  const socket = new WebSocket(agentUrl, 'amp.v1.thin');
  const send = (frame: Frame) => socket.send(JSON.stringify(frame));
  const started = Promise.withResolvers<void>();
  onTestFinished(() => socket.terminate());

  socket.on('message', (data) => {
    const frame = JSON.parse(String(data));
    if (frame.type === 'call') send({ type: 'call_reply', id: frame.id });
    if (frame.method === 'onStart') started.resolve();
  });
  await once(socket, 'open');
  send({ type: 'join', token, handlers: ['onStart', 'onBid', 'onBallot'], ...given });
  await started.promise;
}

test.each([
  ['thin', (node: NodeProcess, name: string) => startThin(node, { name, skills: [skillOf('probe')] })],
  [
    'TypeScript',
    (node: NodeProcess, name: string) =>
      startDefined(node, { name, skills: [defineSkill(skillOf('probe')).handle(() => 'dry')] }),
  ],
])(
  "500 idle %s agents take less than 1 MB each of their node's memory",
  { timeout: 900_000 },
  async (kind, start) => {
    const agentCount = 500;
    const mesh = nodesAsProcesses({ execArgv: probeFlags });
    onTestFinished(() => mesh.stop());
    const node = await mesh.start();
    const measure = () => measureNode(node, join(mesh.folder, 'n0'));

    const empty = await measure();
    await start(node, 'first');
    const before = await measure();
    for (let at = 0; at < agentCount; at += 10) {
      await Promise.all(Array.from({ length: 10 }, (_, next) => start(node, `idle${at + next}`)));
    }
    const after = await measure();

    const each = (figure: 'liveBytes' | 'residentBytes') =>
      Math.round((after[figure] - before[figure]) / agentCount / 1_000);
    const firstMb = ((before.liveBytes - empty.liveBytes) / 1e6).toFixed(1);
    console.log(
      `${kind}: the first ${firstMb} MB of heap; each further one ${each('liveBytes')} kB of heap, ${each('residentBytes')} kB resident`,
    );
    expect(each('liveBytes')).toBeLessThan(1_000);
  },
);
