/** A little of all that agents do: tasks, messages, broadcasts, searches, claims, files, and a visitor who comes and goes. */

import {
  type Agent,
  type AgentKey,
  connectAgent,
  connectSpace,
  createAgentKey,
  openMemory,
  requestTask,
  serveTasks,
} from '../../../client.ts';
import type { NodeProcess } from '../../../node/local/spawn-node.ts';
import { until, untilKnown } from '../../harness/nodes.ts';

export interface MixedLoad {
  readonly agents: readonly Agent[];
  /** One task and one letter; at every tenth step or so one of the other things too. Rejects when any fails. */
  step(): Promise<void>;
  /** Messages that a node accepted and that have not arrived. */
  readonly unheard: ReadonlySet<string>;
  /** All that nodes refused or gave up. */
  readonly refusals: readonly string[];
  /** Whether every agent reads the last text of every claim. */
  isMemoryWhole(): Promise<boolean>;
  close(): void;
}

type IntegrationHandler = Pick<NodeProcess, 'agentUrl' | 'token'>;

/** One agent at each node, all in one space. The same twenty claims and eight files are written again and again. A file cannot be fetched while its only node is down. */
export async function startMixedLoad(
  nodes: readonly IntegrationHandler[],
  { hasFiles = true } = {},
): Promise<MixedLoad> {
  const attach = async ({ agentUrl: url, token }: IntegrationHandler, name: string, key?: AgentKey) =>
    connectAgent({
      nodes: [{ url, token }],
      name,
      key: key ?? (await createAgentKey()),
      capabilities: [{ text: 'Reads the gauges of pumps and valves' }],
      reconnectMs: 120_000,
    });
  const agents = await Promise.all(nodes.map((node, at) => attach(node, `worker-${at}`)));
  const visitorKey = await createAgentKey();
  const unheard = new Set<string>();
  const refusals: string[] = [];
  const claimed = new Map<string, string>();
  for (const agent of agents) {
    serveTasks(agent, ({ content }) => ({ echo: content }));
    // AMP-1403 refuses nothing: a restarted node of the first release warns that it does not know what a result answers.
    agent.on('error', (error) => error.code !== 'AMP-1403' && refusals.push(error.message));
    agent.on('receipt', ({ level, reason, receiver }) => {
      // Broadcasts wait for the visitor too, who is mostly away.
      if (level === 'dead' && receiver !== visitorKey.did) refusals.push(`dead: ${reason}`);
    });
    agent.on('message', (message) => {
      if (message.type === 'proposal') unheard.delete(String(message.content));
      if (message.type === 'invite') {
        void agent.send({ type: 'accept', space: message.space!, invitation: message.id, to: message.from });
      }
    });
    await untilKnown(agent, agents);
  }
  const invited = agents.slice(1).map(({ did }) => did);
  const { space } = await connectSpace(agents[0]!, invited, { goal: 'watch the plant' });
  const memories = agents.map((agent) => openMemory(agent, space.id));
  for (const memory of memories) await until(() => memory.query().then(Boolean, () => false));
  let stepCount = 0;

  async function step(): Promise<void> {
    const n = stepCount++;
    const at = n % agents.length;
    const agent = agents[at]!;
    const other = agents[(at + 1) % agents.length]!;
    unheard.add(`message ${n}`);
    await agent.propose(`message ${n}`, { to: other.did });
    await requestTask(agent, other.did, { n, text: 'x'.repeat(200) }, { deadlineMs: 120_000 });
    if (n % 10 === 1) await agent.broadcast(`Who reads the gauge of pump ${n}?`, { ttlMs: 60_000 });
    if (n % 10 === 2) await agent.discover(`reads valve ${n}`);
    if (n % 20 === 3) {
      const text = `The pressure is ${n}`;
      const id = `gauge-${Math.floor(n / 20) % 20}`;
      claimed.set(await memories[at]!.claim({ type: 'hypothesis', id, text }), text);
    }
    if (n % 50 === 4 && hasFiles) {
      const bytes = new Uint8Array(100_000).fill(Math.floor(n / 50) % 8);
      await other.blobs.get(await agent.blobs.put('log.bin', 'application/octet-stream', bytes), agent.did);
    }
    if (n % 100 === 5) (await attach(nodes[at]!, 'visitor', visitorKey)).close();
  }

  return {
    agents,
    step,
    unheard,
    refusals,
    async isMemoryWhole() {
      const views = await Promise.all(memories.map((memory) => memory.query({ types: ['hypothesis'] })));
      return views.every((view) =>
        [...claimed].every(([id, text]) => view.some((known) => known.id === id && known.body.text === text)),
      );
    },
    close() {
      for (const agent of agents) agent.close();
    },
  };
}
