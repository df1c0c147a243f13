/** Hosts with logs on simulated nodes. The real client, owners' protocol and log reader run in virtual time. */
import { DatabaseSync } from 'node:sqlite';
import { serveDocuments } from '../../../apps/documents/client/index.ts';
import { describeOwner } from '../../../apps/documents/host/announce-summary.ts';
import type { ModelRequest } from '../../../apps/llm/agent/index.ts';
import { connectSources } from '../../../apps/sources/client/index.ts';
import { scanInputs } from '../../../apps/sources/scan/scan-inputs.ts';
import { type Agent, type AskInit, ask, composeAnswer, connectAgent, serveModel } from '../../../client.ts';
import {
  createMeshPeer,
  type MeshPeer,
  type MeshPeerComponents,
  type MeshPeerInit,
} from '../../../node/runtime/mesh-peer.ts';
import { noDocumentsTag } from '../../../protocol/own-marks.ts';
import { type OperationRequest, toCoverage } from '../../../protocol/sources/index.ts';
import { addressOfPlace } from '../../../sim/programs/virtual-network.ts';
import { runVirtually, type VirtualWorld, type VirtualWorldInit } from '../../../testing/virtual-world.ts';
import { quietLog, writeHostLog } from './host-logs.ts';

export interface FleetInit extends Pick<VirtualWorldInit, 'index' | 'connections'> {
  readonly hostCount: number;
  readonly seed?: number;
  /** @default 1 */
  readonly sourcesEach?: number;
  /** The last hosts, which the test starts itself. @default 0 */
  readonly lateCount?: number;
  readonly skewsMs?: number[];
  /** @default this release's */
  readonly createPeer?: typeof createMeshPeer;
  settingsOf?(host: number): Partial<MeshPeerInit>;
  onPeer?(host: number, components: MeshPeerComponents): void;
  /** Called while only the asker's node runs. */
  beforeHosts?(peer: MeshPeer, nodes: readonly string[]): void;
}

/** Texts by the names of their files. */
type Logs = Readonly<Record<string, string>>;

export type Fleet = Awaited<ReturnType<typeof startFleet>>;

export const nameOf = (host: number) => `web${String(host).padStart(3, '0')}`;
export const pass = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
export const countSql = 'SELECT count(*) AS n FROM lines';

/** The asker has the node after the hosts. */
export function runFleet<Value>(init: FleetInit, play: (fleet: Fleet) => Promise<Value>): Promise<Value> {
  function createPeer(components: MeshPeerComponents, given: MeshPeerInit) {
    const host = Number(given.nodeName.slice(1));
    init.onPeer?.(host, components);
    return (init.createPeer ?? createMeshPeer)(components, {
      ...given,
      nodeName: nameOf(host),
      ...init.settingsOf?.(host),
    });
  }

  const peers = { createPeer, ...(init.skewsMs && { skewsMs: init.skewsMs }) };
  const world = {
    seed: 1,
    index: 'auto',
    ...init,
    nodes: init.hostCount + 1,
    timeLimitMs: 1e9,
    peers,
  } as const;
  return runVirtually(world, async (virtual) => play(await startFleet(init, virtual)));
}

async function startFleet(
  { hostCount, sourcesEach = 1, lateCount = 0, beforeHosts }: FleetInit,
  { world, crash }: VirtualWorld,
) {
  const logs = Array.from({ length: hostCount }, (_, host) => writeHostLog(host, hostCount));
  /** The hosts whose sources have got a request or a broadcast. */
  const worked = new Set<number>();
  const connect = (host: number, name: string, more: Partial<Parameters<typeof connectAgent>[0]> = {}) =>
    connectAgent({ nodes: [addressOfPlace(host)], name, reconnectMs: Infinity, threshold: 0, ...more });

  async function share(host: number, name: string, logs: Logs | string, more: { audience?: string[] } = {}) {
    const owner = describeOwner({ hasRecords: true, audience: undefined }, '1', false);
    const agent = await connect(host, name, {
      capabilities: [{ ...owner, tags: [...owner.tags!, noDocumentsTag], ...more }],
    });
    serveLogs(agent, typeof logs === 'string' ? { 'app.log': logs } : logs, () => worked.add(host));
    return agent;
  }

  async function start(host: number): Promise<void> {
    world.boot(host);
    await share(host, 'ops/log', logs[host]!);
    for (let more = 1; more < sourcesEach; more++) await share(host, `ops/log${more}`, quietLog);
  }

  const peer = world.boot(hostCount);
  beforeHosts?.(
    peer,
    world.places.map(({ node }) => node),
  );
  for (let host = 0; host < hostCount - lateCount; host++) await start(host);
  const asker = await connect(hostCount, 'asker');
  await pass(30_000);

  return {
    world,
    peer,
    asker,
    logs,
    worked,
    crash,
    start,
    share,
    sources: connectSources(asker),
    async ask(query: string, more: Partial<AskInit> = {}) {
      const markdown = composeAnswer(await ask(asker, { query, ...more })).text;
      return markdown.replaceAll('\\', '');
    },
    /** Returns the list to which a scripted LLM adds its prompts. */
    async startLlm(): Promise<ModelRequest[]> {
      const can = 'Answers questions';
      const prompts: ModelRequest[] = [];
      async function call(request: ModelRequest) {
        prompts.push(request);
        return { text: request.schema ? '{"plan":{"action":"answer"}}' : 'See [1].', tokenCount: 1 };
      }
      serveModel(await connect(hostCount, 'lead', { capabilities: [{ text: can }] }), {
        can,
        models: [{ name: 'scripted', tools: true, call }],
      });
      await pass(2_000);
      return prompts;
    },
  };
}

function serveLogs(agent: Agent, logs: Logs, onWork: () => void): void {
  agent.on('message', onWork);
  serveDocuments(agent, {
    share: 'passages',
    version: () => '1',
    async search() {
      onWork();
      return [];
    },
    async records(request) {
      onWork();
      const inputs = Object.entries(logs).map(([file, text]) => ({ kind: 'output', file, text }) as const);
      const { records, read, gaps } = await scanInputs({ request, inputs, deadlineAtMs: Infinity });
      return { records: [...records], coverage: toCoverage(read, gaps) };
    },
    async operate(request) {
      onWork();
      return {
        ...evaluate(request, Object.values(logs).join('').trim().split('\n')),
        coverage: toCoverage([{ name: 'app.log' }], []),
      };
    },
  });
}

/** Virtual time cannot wait for the SQL worker's process, so SQLite counts here. */
function evaluate(request: OperationRequest, lines: readonly string[]) {
  if (request.kind !== 'query') {
    const log = { name: 'app.log', fileCount: 1, sample: lines[0]!, isAccessLog: false };
    return { logs: [log], tables: [], textFiles: [], textFileCount: 0 };
  }

  const database = new DatabaseSync(':memory:');
  const statement = database.prepare(`WITH lines AS (SELECT value AS text FROM json_each(?)) ${request.sql}`);
  const rows = statement.all(JSON.stringify(lines)).map((row) => Object.values(row).map(String));
  const columns = statement.columns().map(({ name }) => ({ name, type: 'BIGINT' }));
  database.close();
  return { result: { columns, rows } };
}
