/** What thin agents cost on three real nodes, beside TypeScript agents in the same run. It needs Linux. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocket } from 'ws';
import { type AgentDefinition, createAgentKey, defineAgent, defineSkill, startAgents } from '../../client.ts';
import type { NodeProcess } from '../../node/local/spawn-node.ts';
import { measureNode, probeFlags } from '../cluster/measure-node.ts';
import { nodesAsProcesses } from '../harness/nodes.ts';
import type { Frame } from './thin-client.ts';

const roundCount = 6;
const operationCounts = { call: 500, coalition: 60, vote: 40 };
type Operations = Record<keyof typeof operationCounts, () => Promise<unknown>>;

/** Linux counts CPU time in hundredths of a second. */
const tickMs = 10;
const skillOf = (name: string) => ({ name, description: 'Measures soil moisture', readOnly: true });
const question = { question: 'Water it?', options: ['yes', 'no'] };

async function startDefined({ agentUrl: url, agentToken: token }: NodeProcess, definition: AgentDefinition) {
  const connect = async () => ({ nodes: [{ url, token }], key: await createAgentKey() });
  const [agent] = await startAgents([defineAgent(definition)], { connect });
  onTestFinished(() => agent!.stop(0));
  return agent!;
}

/** `ThinClient` checks every frame against its schema, which would count as the cost of a thin agent. */
async function startThin({ agentUrl, agentToken: token }: NodeProcess, given: Frame, results: Frame = {}) {
  const socket = new WebSocket(agentUrl, 'amp.v1.thin');
  const send = (frame: Frame) => socket.send(JSON.stringify(frame));
  const replies = new Map<number, (frame: Frame) => void>();
  const started = Promise.withResolvers<void>();
  let count = 0;
  onTestFinished(() => socket.terminate());

  socket.on('message', (data) => {
    const frame = JSON.parse(String(data));
    if (frame.type === 'call') send({ type: 'call_reply', id: frame.id, value: results[frame.method] });
    if (frame.type === 'call_reply') replies.get(frame.id)!(frame);
    if (frame.method === 'onStart') started.resolve();
  });
  await once(socket, 'open');
  send({ type: 'join', token, handlers: ['onStart', 'onBid', 'onBallot'], ...given });
  await started.promise;

  return async (method: string, value: Frame) => {
    const id = count++;
    const reply = await new Promise<Frame>((resolve) => {
      replies.set(id, resolve);
      send({ type: 'call', id, method, value });
    });
    replies.delete(id);
    if (reply.error) throw new Error(reply.error.message);
  };
}

async function startTypeScriptSide([first, ...others]: readonly NodeProcess[]): Promise<Operations> {
  const probe = defineSkill(skillOf('probe'));
  const voters = others.map((_, at) => `defined${at}`);
  for (const [at, node] of others.entries())
    await startDefined(node, {
      name: voters[at]!,
      skills: [probe.handle(() => 'dry')],
      onBid: () => 0.9,
      onBallot: () => 'yes',
    });

  const self = await startDefined(first!, { name: 'defined' });
  return {
    call: () => self.call(probe, 'north'),
    coalition: () => self.formCoalition({ goal: 'Survey', parts: { soil: probe.with('north') } }),
    vote: () => self.decide({ ...question, voters }),
  };
}

async function startThinSide([first, ...others]: readonly NodeProcess[]): Promise<Operations> {
  const voters = others.map((_, at) => `thin${at}`);
  for (const [at, node] of others.entries())
    await startThin(
      node,
      { name: voters[at], skills: [skillOf('sound')] },
      { skill: 'dry', onBid: 0.9, onBallot: 'yes' },
    );

  const call = await startThin(first!, { name: 'thin' });
  const soil = { skill: 'sound', input: 'north' };
  return {
    call: () => call('call', soil),
    coalition: () => call('formCoalition', { goal: 'Survey', parts: { soil } }),
    vote: () => call('decide', { ...question, voters }),
  };
}

/** Of the nodes, and of this process with all agents. */
function readCpuMs(nodes: readonly NodeProcess[]): number {
  const ticks = nodes.flatMap(({ pid }) =>
    readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]!.split(' ').slice(11, 13),
  );
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000 + tickMs * ticks.reduce((sum, one) => sum + Number(one), 0);
}

test("a call, a coalition and a vote cost at most 1.4 times TypeScript's CPU time", {
  timeout: 1_800_000,
}, async () => {
  const mesh = nodesAsProcesses();
  onTestFinished(() => mesh.stop());
  const { nodes } = await mesh.startSome(3);
  const sides = [await startTypeScriptSide(nodes), await startThinSide(nodes)];

  for (const [name, count] of Object.entries(operationCounts) as [keyof Operations, number][]) {
    const sums = [0, 0];
    // Round 0 warms up. The sides take turns at going first.
    for (let round = 0; round <= roundCount; round++)
      for (const side of round % 2 === 0 ? [0, 1] : [1, 0]) {
        const before = readCpuMs(nodes);
        for (let at = 0; at < count; at++) await sides[side]![name]();
        if (round > 0) sums[side]! += (readCpuMs(nodes) - before) / count / roundCount;
      }

    const [typescript, thin] = sums as [number, number];
    console.log(
      `${name}: TypeScript ${typescript.toFixed(2)} ms, thin ${thin.toFixed(2)} ms, ratio ${(thin / typescript).toFixed(2)}`,
    );
    expect.soft(thin / typescript).toBeLessThanOrEqual(1.4);
  }
});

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
    for (let at = 0; at < agentCount; at += 10)
      await Promise.all(Array.from({ length: 10 }, (_, next) => start(node, `idle${at + next}`)));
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
