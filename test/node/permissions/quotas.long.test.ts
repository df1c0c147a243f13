/**
 * One program goes for every quota of a node while twenty agents write to each other there. Twenty more do the same at a node
 * of their own, message for message in turn, so that the machine's load weighs on both alike.
 * Runs in the long tier; `shares.test.ts` has the everyday checks.
 */
import { fork } from 'node:child_process';
import { loadavg } from 'node:os';
import { setTimeout as pause } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import type { NodeProcess } from '../../../node/local/spawn-node.ts';
import type { QuotaHit } from '../../../node/quotas/index.ts';
import { nodesAsProcesses, until } from '../../harness/nodes.ts';
import { isLong } from '../../tiers.ts';
import { type AgentSocket, joinAgent } from '../gateway/agent-socket.ts';
import type { GreedyInit } from './greedy-agent.ts';
import { runCommand } from './scene.ts';

const runMs = (isLong ? 10 : 0) * 60_000;
const quotas = ['mail', 'memory', 'approvals', 'capabilities', 'connections', 'files'];

/** Twenty agents in a ring; each message carries the time at which it left. */
async function startRing(node: NodeProcess) {
  const agents: AgentSocket[] = [];
  for (let at = 0; at < 20; at += 1) agents.push(await joinAgent(node, `honest-${at}`));
  const delays: number[] = [];
  for (const { socket } of agents) {
    socket.on('message', (data) => {
      const { type, content } = JSON.parse(String(data));
      if (type === 'question') delays.push(performance.now() - Number(content));
    });
  }
  return {
    delays,
    send: (count: number) =>
      agents[count % 20]!.say({
        type: 'question',
        to: agents[(count + 1) % 20]!.did,
        content: String(performance.now()),
      }),
    quantile: (share: number, from = 0, to = delays.length) =>
      delays.slice(from, to).sort((a, b) => a - b)[Math.floor((to - from) * share)]!,
  };
}

/** Set the greedy program to work at a node, with tokens of these names. */
async function startCrowding(node: NodeProcess, names: readonly string[], stepMs: number) {
  const ask = async (...args: string[]) => JSON.parse((await runCommand(node, ...args, '--json')).text);
  const tokens: string[] = [];
  for (const name of names) {
    tokens.push((await ask('token', 'create', '--name', name, '--may', 'join', '--until', '1h')).token);
  }
  const absent = await joinAgent(node, 'absent');
  absent.close();
  const { agentUrl, httpUrl } = node;
  const init: GreedyInit = {
    node: { agentUrl, httpUrl, agentToken: '' },
    tokens,
    absent: absent.did,
    stepMs,
  };
  const greedy = fork(new URL('./greedy-agent.ts', import.meta.url), [JSON.stringify(init)], {
    execArgv: [],
  });
  onTestFinished(() => void greedy.kill());
  const culprits = async () => {
    expect(greedy.exitCode).toBeNull();
    const hits: QuotaHit[] = await ask('quotas');
    return Object.fromEntries(hits.map(({ quota, tokenName, address }) => [quota, tokenName ?? address]));
  };
  return { absent, culprits };
}

function createNodes() {
  const mesh = nodesAsProcesses({ bootstrap: [], flags: ['--blob-store-bytes-max', String(16 * 2 ** 20)] });
  onTestFinished(() => mesh.stop());
  return mesh;
}

test.runIf(runMs > 0)(
  'a client that exceeds every quota does not affect the others’ delivery or latency',
  async () => {
    const mesh = createNodes();
    const node = await mesh.start();
    const crowded = await startRing(node);
    const calm = await startRing(await mesh.start());
    // A pace at which, unhindered, it fills the largest quota in five minutes.
    const { culprits } = await startCrowding(node, ['greedy'], 250);
    const endAtMs = performance.now() + runMs;
    let sent = 0;
    for (; performance.now() < endAtMs; sent += 1) {
      for (const ring of [crowded, calm]) {
        ring.send(sent);
        await pause(25);
      }
    }
    await until(() => crowded.delays.length === sent && calm.delays.length === sent);
    const both = (share: number) =>
      `${crowded.quantile(share).toFixed(1)} against ${calm.quantile(share).toFixed(1)} ms`;
    const tenths = Array.from({ length: 10 }, (_, at) => [(at * sent) / 10, ((at + 1) * sent) / 10] as const);
    const ratios = tenths.map((part) => crowded.quantile(0.99, ...part) / calm.quantile(0.99, ...part));
    console.log(
      `Ratio of p99 in each tenth of the run: ${ratios.map((ratio) => ratio.toFixed(1)).join(', ')}`,
    );
    const ratio = crowded.quantile(0.99) / calm.quantile(0.99);
    console.log(
      `${sent} messages at each node, all delivered. Median ${both(0.5)}, p99 ${both(0.99)}:`,
      `ratio ${ratio.toFixed(2)}; load ${loadavg()[1]}\n${(await runCommand(node, 'quotas')).text}`,
    );
    expect(new Set(Object.values(await culprits()))).toEqual(new Set(['greedy', '127.0.0.1']));
    expect(ratio).toBeLessThanOrEqual(2);
  },
  runMs + 150_000,
);

// One token is slowed before it has filled them all, so here each quota has a token to fill it.
test.runIf(runMs > 0)(
  'when every quota is full there is capacity for another, and the operator knows who filled which',
  async () => {
    const mesh = createNodes();
    const node = await mesh.start();
    const { absent, culprits } = await startCrowding(node, quotas, 10);
    while (Object.keys(await culprits()).length <= quotas.length) await pause(500);
    // Every quota still has capacity for another agent at the same address.
    const late = await mesh.attach(node, 'late', [{ text: 'Tunes pianos' }]);
    const receipt = new Promise((resolve) =>
      late.on('receipt', ({ level }) => level !== 'accepted' && resolve(level)),
    );
    await late.send({ type: 'question', to: absent.did, content: 'y'.repeat(61_000) });
    expect(await receipt).toBe('stored');
    await late.send({ type: 'escalate', question: 'May I tune it?' });
    await late.askNode({
      type: 'claim',
      space: 'commons',
      claim: { type: 'hypothesis', text: 'It is out of tune' },
    });
    await late.blobs.put('score', 'audio/midi', new Uint8Array(2 ** 20));
    expect((await late.query('agents', undefined, { agents: [late.did] })).items).toMatchObject([
      { capabilities: ['Tunes pianos'] },
    ]);

    expect(await culprits()).toEqual({
      ...Object.fromEntries(quotas.map((quota) => [quota, quota])),
      'wrong tokens': '127.0.0.1',
    });
  },
  280_000,
);
