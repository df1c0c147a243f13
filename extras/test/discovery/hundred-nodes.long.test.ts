/**
 * 100 libp2p nodes with default settings, each with its own TCP listener, keys and store. They run in three processes,
 * which saves start-up and JIT time. The process that hosts a fifth of them is then killed with SIGKILL.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { loadavg, tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { type Agent, connectAgent, createAgentKey } from '../../../client.ts';
import { compareQuantized } from '../../../discovery/embed/index.ts';
import { embedLayers } from '../../../discovery/layered-vector.ts';
import { openWordVectors, sentenceModels } from '../../../node/adapters/embedders/index.ts';
import { fetchModelFiles } from '../../../node/adapters/embedders/model-files.ts';
import { createRandom } from '../../../sim/clock/random.ts';
import { makeCapabilityText, makeQuestion } from '../../../sim/discovery/capability-texts.ts';
import { discover } from '../../../test/discovery/discover.ts';
import { embedByModel } from '../../bench/discovery/model-vectors.ts';

const nodeCount = 100;
const agentsPerNode = 2;
const questionCount = 40;
/** The process of each node, in rotation. */
const groupOrder = [0, 1, 2, 1, 2];

type Node = Record<'agentUrl' | 'agentToken' | 'httpUrl' | 'token' | 'address', string>;

function startGroup(folder: string, bootstrap: readonly string[]) {
  const program = [
    join(import.meta.dirname, '../../../test/discovery/node-group-program.ts'),
    folder,
    ...bootstrap,
  ];
  const child = spawn(process.execPath, program, {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  const kill = async () => void (child.kill('SIGKILL') && (await once(child, 'exit')));
  onTestFinished(kill);
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const nodes: Node[] = [];
  async function ask<Answer>(line: string): Promise<Answer> {
    child.stdin.write(`${line}\n`);
    return JSON.parse((await lines.next()).value!);
  }
  async function addNode(): Promise<Node> {
    nodes.push(await ask(`n${nodes.length}`));
    return nodes.at(-1)!;
  }
  return { nodes, kill, addNode, readUsage: () => ask<Record<'cpuMs' | 'connectionCount', number>>('') };
}

/** Returns `undefined` if the node is too busy to answer. */
function readStatus({
  httpUrl,
  token,
}: Node): Promise<{ peerCount: number; index: { mode: string } } | undefined> {
  return fetch(`${httpUrl}/status`, { headers: { authorization: `Bearer ${token}` } })
    .then((response) => response.json())
    .catch(() => undefined);
}

test('the mesh switches to the DHT, and finds 0.9 of the best five agents after a fifth of it is killed', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-hundred-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const random = createRandom(4);
  const vectors = openWordVectors();
  const startedAtMs = Date.now();
  const texts = new Set<string>();
  while (texts.size < nodeCount * agentsPerNode) texts.add(makeCapabilityText(random));
  const questions = Array.from({ length: 2 * questionCount }, () => makeQuestion(random));
  // Other tests run without the default embedding model. Here all nodes share its process, as on any one machine.
  vi.stubEnv('AMPMESH_EMBEDDER', undefined);
  const modelsFolder = await fetchModelFiles(sentenceModels.auto, { home: process.env.AMPMESH_HOME! });
  const sentences = await embedByModel([...texts, ...questions]);
  vi.stubEnv('AMPMESH_EMBEDDER_MODELS_FOLDER', modelsFolder);
  vi.stubEnv('AMPMESH_HOME', folder);
  const embed = (text: string) => embedLayers(vectors, text, sentences?.get(text));

  const groups = [startGroup(join(folder, '0'), [])];
  const readUsage = () => Promise.all(groups.map((group) => group.readUsage()));
  async function report(text: string): Promise<void> {
    const usage = await readUsage();
    const sum = (name: keyof (typeof usage)[number]) =>
      usage.reduce((total, sample) => total + sample[name], 0);
    const [seconds, cpu] = [Date.now() - startedAtMs, sum('cpuMs')].map((ms) => Math.round(ms / 1_000));
    const connections = Math.round(sum('connectionCount') / 2);
    console.log(`${seconds} s, load ${loadavg()[0]}, ${cpu} s of CPU, ${connections} connections: ${text}`);
  }
  /** Waits for several event-loop turns of every process. All nodes share the cores, so arrivals must not pile up. */
  async function letNodesCatchUp(): Promise<void> {
    for (let turn = 0; turn < 5; turn++) await Promise.all([readUsage(), sleep(10)]);
  }
  const nodes = [await groups[0]!.addNode()];
  while (groups.length <= Math.max(...groupOrder)) {
    groups.push(startGroup(join(folder, `${groups.length}`), [nodes[0]!.address]));
  }
  while (nodes.length < nodeCount) {
    const node = await groups[groupOrder[nodes.length % groupOrder.length]!]!.addNode();
    const wanted = Math.min(12, nodes.push(node) - 1);
    while (((await readStatus(node))?.peerCount ?? 0) < wanted) await sleep(100);
    await letNodesCatchUp();
    if (nodes.length % 10 === 0) await report(`${nodes.length} nodes run`);
  }
  const usesDht = async (node: Node) => (await readStatus(node))?.index.mode === 'dht';
  for (const node of nodes) while (!(await usesDht(node))) await sleep(1_000);
  await report('all nodes use the DHT alone');

  let agents: { agent: Agent; node: Node; vector: Int8Array }[] = [];
  for (const [at, text] of [...texts].entries()) {
    const node = nodes[at % nodes.length]!;
    const agent = await connectAgent({
      nodes: [{ url: node.agentUrl, token: node.agentToken }],
      name: `agent-${at}`,
      key: await createAgentKey(),
      capabilities: [{ text }],
    });
    onTestFinished(agent.close);
    agents.push({ agent, node, vector: embed(text) });
    await letNodesCatchUp();
    if (agents.length % 50 === 0) await report(`${agents.length} agents are attached`);
  }

  /** Compares default searches with an exhaustive search over the live agents. */
  async function measureRecall(): Promise<number> {
    const totals = { wanted: 0, found: 0, messages: 0, ms: 0 };
    for (const question of questions.splice(0, questionCount)) {
      const wanted = embed(question);
      const askedAtMs = performance.now();
      const { hits, explain } = await discover(
        agents[Math.floor(random() * agents.length)]!.agent,
        question,
        { limit: 5 },
      );
      expect(explain).toMatchObject({ via: 'dht', space: sentenceModels.auto.space });
      expect(hits.filter((hit) => !agents.some(({ agent }) => agent.did === hit.agent))).toEqual([]);
      const best = agents
        .map(({ agent, vector }) => ({
          agent,
          score: compareQuantized(wanted, vector),
        }))
        .filter(({ score }) => score >= 0.1)
        .sort((a, b) => b.score - a.score)
        .slice(0, 5);
      totals.wanted += best.length;
      totals.found += best.filter(({ agent }) => hits.some((hit) => hit.agent === agent.did)).length;
      totals.messages += explain.messageCount as number;
      totals.ms += performance.now() - askedAtMs;
    }
    const [messages, ms] = [totals.messages, totals.ms].map((sum) => Math.round(sum / questionCount));
    await report(
      `recall@5 ${(totals.found / totals.wanted).toFixed(3)} of ${totals.wanted}; ${messages} messages and ${ms} ms per search`,
    );
    return totals.found / totals.wanted;
  }

  await measureRecall();
  // This includes the node through which all others joined.
  const killed = groups.shift()!;
  expect(killed.nodes).toHaveLength(nodeCount / 5);
  await killed.kill();
  agents = agents.filter(({ node }) => !killed.nodes.includes(node));
  await report(`${killed.nodes.length} nodes are killed`);
  expect(await measureRecall()).toBeGreaterThanOrEqual(0.9);
}, 1_800_000);
