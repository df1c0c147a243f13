/** A mesh for benchmarks of lookups: a requester, an LLM agent and a shared folder, each on its own real node. */
import { spawn } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import * as ownClient from '../../client/index.ts';
import { commandFlags, type NodeProcess, spawnNode } from '../../node/local/spawn-node.ts';
import { readPackageInfo } from '../../node/package-info.ts';
import { AmpError } from '../../protocol/errors.ts';
import { startModelServer } from '../../test/models/model-server.ts';
import { readCpuMs } from './report.ts';

export interface Release {
  readonly command: string;
  readonly client: Pick<
    typeof ownClient,
    'ask' | 'composeAnswer' | 'connectAgent' | 'createAgentKey' | 'searchDocuments'
  >;
}

export const ownRelease: Release = {
  command: join(readPackageInfo().root, 'cli/ampmesh.js'),
  client: ownClient,
};

const lockerCount = 100;
const readyMsMax = 120_000;
const codeOf = (locker: number) => String(1_000 + ((locker * 7_919) % 9_000));
const questionOf = (locker: number) => `What is the code of locker L${locker}?`;

/** The mock repeats the sentence about the locker, and so fails if retrieval did not deliver that sentence. */
export function startLookupLlm() {
  return startModelServer({
    scripts: { lookup: (prompt) => ({ text: `${findSentence(JSON.stringify(prompt))} [1]` }) },
  });
}

function findSentence(prompt: string): string {
  const locker = /What is the code of locker (L\d+)\?/.exec(prompt)?.[1];
  return new RegExp(`The code of locker ${locker} is \\d+\\.`).exec(prompt)?.[0] ?? 'I do not know.';
}

/** Starts the mesh, with the data that `folder` holds. `execArgv` are flags of Node for every process. */
export async function startMesh(
  { command, client }: Release,
  folder: string,
  llmUrl: string,
  endings: (() => unknown)[],
  execArgv: readonly string[] = [],
) {
  mkdirSync(join(folder, 'lockers'), { recursive: true });
  for (let locker = 0; locker < lockerCount; locker++)
    writeFileSync(
      join(folder, `lockers/${locker}.md`),
      `# Locker L${locker}\n\nThe code of locker L${locker} is ${codeOf(locker)}.\n`,
    );
  const agentFile = { can: 'Answers questions about the office', model: { url: llmUrl, name: 'lookup' } };
  writeFileSync(join(folder, 'clerk.yaml'), JSON.stringify(agentFile));
  const nodes: NodeProcess[] = [];
  const startCpuMs: number[] = [];
  for (const name of ['requester', 'llm', 'documents']) {
    const bootstrap = nodes.flatMap((node) => node.addresses);
    const node = await spawnNode({
      command,
      name,
      data: join(folder, name),
      mesh: 'bench-ask',
      bootstrap,
      execArgv,
    });
    nodes.push(node);
    startCpuMs.push(readCpuMs([node.pid]));
    endings.push(node.kill);
  }
  const pids = [process.pid, ...nodes.map(({ pid }) => pid)];
  function startAgent({ agentUrl, agentToken }: NodeProcess, ...args: string[]): void {
    const own = { AMPMESH_NODE: agentUrl, AMPMESH_TOKEN: agentToken, AMPMESH_HOME: join(folder, 'home') };
    const env = { AMPMESH_EMBEDDER: 'builtin', ...process.env, ...own };
    const child = spawn(process.execPath, [...commandFlags(), ...execArgv, command, ...args], {
      cwd: folder,
      env,
      stdio: 'ignore',
    });
    endings.push(() => child.kill('SIGKILL'));
    pids.push(child.pid!);
  }
  startAgent(nodes[1]!, 'agent', 'run', 'clerk.yaml');
  startAgent(nodes[2]!, 'share', 'lockers');
  const address = { url: nodes[0]!.agentUrl, token: nodes[0]!.agentToken };
  const agent = await client.connectAgent({
    nodes: [address],
    name: 'bench',
    key: await client.createAgentKey(),
  });
  endings.push(agent.close);
  async function isReady(): Promise<boolean> {
    if (!(await agent.listAgents()).some(({ name, isOnline }) => isOnline && name.startsWith('clerk')))
      return false;
    // A folder answers while it is still being read.
    const { passages, pendingBy = [] } = await client.searchDocuments(agent, questionOf(lockerCount - 1));
    return pendingBy.length === 0 && passages.some(({ text }) => text.includes(codeOf(lockerCount - 1)));
  }
  for (const endMs = Date.now() + readyMsMax; !(await isReady()); await sleep(200))
    if (Date.now() > endMs) throw new AmpError('AMP-1505', `The mesh of ${command} did not become ready.`);
  /** Asks about one locker, checks the answer, and resolves with its latency and CPU time. */
  async function lookUp(turn: number) {
    const locker = turn % lockerCount;
    const cpuBeforeMs = readCpuMs(pids);
    const startedMs = performance.now();
    const result = await client.ask(agent, { query: questionOf(locker), deadlineMs: readyMsMax });
    const timeMs = performance.now() - startedMs;
    const cpuMs = readCpuMs(pids) - cpuBeforeMs;
    const { text } = client.composeAnswer(result);
    if (result.end !== 'complete' || !text.startsWith(`The code of locker L${locker} is ${codeOf(locker)}.`))
      throw new Error(`A lookup ended as "${result.end}" with a wrong answer: ${text}`);
    return { timeMs, cpuMs, result };
  }
  return { lookUp, agent, nodes, pids, startCpuMs };
}
