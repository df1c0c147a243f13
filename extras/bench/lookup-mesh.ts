/** A mesh for benchmarks of lookups: a requester, an LLM agent and a shared folder, each on its own real node. */
import { spawn } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import * as ownClient from '../../client.ts';
import { commandFlags, type NodeProcess, spawnNode } from '../../node/local/spawn-node.ts';
import { readPackageInfo } from '../../node/package-info.ts';
import { AmpError } from '../../protocol/errors.ts';
import { startModelServer } from '../../test/models/model-server.ts';
import { readCpuMs } from './report.ts';

export interface Release {
  readonly command: string;
  readonly client: typeof ownClient;
}

export const ownRelease: Release = {
  command: join(readPackageInfo().root, 'cli/ampmesh.js'),
  client: ownClient,
};

/** This release, and the one in `folder`: a clone with its dependencies, or an installed package. */
export async function listReleases(folder: string | undefined): Promise<readonly Release[]> {
  return folder === undefined ? [ownRelease] : [ownRelease, await loadRelease(resolve(folder))];
}

async function loadRelease(folder: string): Promise<Release> {
  const [manifest, command] = [join(folder, 'package.json'), join(folder, 'cli/ampmesh.js')];
  const entry: unknown =
    existsSync(command) &&
    existsSync(manifest) &&
    JSON.parse(readFileSync(manifest, 'utf8')).exports?.['./client'];
  if (typeof entry !== 'string')
    throw new AmpError(
      'AMP-1502',
      `--release must name a clone or an installed package of ampmesh, and ${folder} is neither.`,
    );
  // Yjs warns when it is loaded twice, but the two releases share no document.
  Reflect.deleteProperty(globalThis, '__ $YJS$ __');
  return { command, client: await import(pathToFileURL(join(folder, entry)).href) };
}

export const lockerCount = 100;
const readyMsMax = 120_000;
const codeOf = (locker: number) => String(1_000 + ((locker * 7_919) % 9_000));
export const questionOf = (locker: number) => `What is the code of locker L${locker}?`;
export const answerOf = (locker: number) => `The code of locker L${locker} is ${codeOf(locker)}.`;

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
  proxy = async (agentUrl: string) => agentUrl,
) {
  mkdirSync(join(folder, 'lockers'), { recursive: true });
  for (let locker = 0; locker < lockerCount; locker++)
    writeFileSync(join(folder, `lockers/${locker}.md`), `# Locker L${locker}\n\n${answerOf(locker)}\n`);
  const agentFile = { can: 'Answers questions about the office', model: { url: llmUrl, name: 'lookup' } };
  writeFileSync(join(folder, 'clerk.yaml'), JSON.stringify(agentFile));
  const nodes: NodeProcess[] = [];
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
    endings.push(node.kill);
  }
  const pids = [process.pid, ...nodes.map(({ pid }) => pid)];
  async function startAgent({ agentUrl, agentToken }: NodeProcess, ...args: string[]): Promise<void> {
    const own = {
      AMPMESH_NODE: await proxy(agentUrl),
      AMPMESH_TOKEN: agentToken,
      AMPMESH_HOME: join(folder, 'home'),
    };
    const env = { AMPMESH_EMBEDDER: 'builtin', ...process.env, ...own };
    const child = spawn(process.execPath, [...commandFlags(), ...execArgv, command, ...args], {
      cwd: folder,
      env,
      stdio: 'ignore',
    });
    endings.push(() => child.kill('SIGKILL'));
    pids.push(child.pid!);
  }
  await startAgent(nodes[1]!, 'agent', 'run', 'clerk.yaml');
  await startAgent(nodes[2]!, 'share', 'lockers');
  const address = { url: await proxy(nodes[0]!.agentUrl), token: nodes[0]!.agentToken };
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
    if (result.end !== 'complete' || !text.startsWith(answerOf(locker)))
      throw new Error(`A lookup ended as "${result.end}" with a wrong answer: ${text}`);
    return { timeMs, cpuMs, result };
  }
  return { lookUp, agent, nodes, pids };
}
