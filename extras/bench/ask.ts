/**
 * `bench ask`: the latency that ampmesh adds to a lookup. The requester, an LLM agent and a shared folder are each on their
 * own node, and the mock LLM answers at once. With `--release`, a mesh of another release takes turns with this one.
 */
import { spawn } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { loadavg, tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { medianOf } from '../../analysis/statistics.ts';
import * as ownClient from '../../client/index.ts';
import { commandFlags, type NodeProcess, spawnNode } from '../../node/local/spawn-node.ts';
import { readPackageInfo } from '../../node/package-info.ts';
import { AmpError } from '../../protocol/errors.ts';
import { startModelServer } from '../../test/models/model-server.ts';
import { atMost, type BenchReport, describeMachine, readCpuMs, round, skippedGoal } from './report.ts';

export interface AskBenchInit {
  /** A clone of another release with its dependencies, or its installed package. */
  readonly release?: string | undefined;
  readonly lookupCount?: number;
  readonly warmUpCount?: number;
  readonly progress?: ((line: string) => void) | undefined;
}

interface Release {
  readonly command: string;
  readonly client: Pick<
    typeof ownClient,
    'ask' | 'composeAnswer' | 'connectAgent' | 'createAgentKey' | 'searchDocuments'
  >;
}

const medianMsMax = 150;
const lockerCount = 100;
const readyMsMax = 120_000;
const codeOf = (locker: number) => String(1_000 + ((locker * 7_919) % 9_000));
const questionOf = (locker: number) => `What is the code of locker L${locker}?`;

export async function runAskBench({
  release,
  lookupCount = 40,
  warmUpCount = 20,
  progress,
}: AskBenchInit): Promise<BenchReport> {
  const own = { command: join(readPackageInfo().root, 'cli/ampmesh.js'), client: ownClient };
  const releases = release === undefined ? [own] : [own, await loadRelease(resolve(release))];
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-bench-ask-'));
  const endings: (() => unknown)[] = [() => rmSync(folder, { recursive: true, force: true, maxRetries: 3 })];
  try {
    const llm = await startModelServer({
      // It repeats the sentence about the locker, and so fails if retrieval did not deliver that sentence.
      scripts: { lookup: (prompt) => ({ text: `${findSentence(JSON.stringify(prompt))} [1]` }) },
    });
    endings.push(llm.stop);
    const meshes = [];
    for (const [at, one] of releases.entries()) {
      progress?.(`starting three nodes of ${one.command}`);
      const lookUp = await startMesh(one, join(folder, `mesh-${at}`), llm.url, endings);
      meshes.push({ lookUp, timesMs: [] as number[], cpuMs: 0, callCount: 0 });
    }
    for (let turn = 0; turn < warmUpCount + lookupCount; turn++)
      for (const mesh of meshes) {
        const callsBefore = llm.calls.length;
        const { timeMs, cpuMs } = await mesh.lookUp(turn % lockerCount);
        if (turn < warmUpCount) continue;
        mesh.timesMs.push(timeMs);
        mesh.cpuMs += cpuMs;
        mesh.callCount += llm.calls.length - callsBefore;
      }
    const [current, other] = meshes.map(({ timesMs, cpuMs, callCount }) => ({
      medianMs: round(medianOf(timesMs)),
      p90Ms: round(timesMs.toSorted((a, b) => a - b)[Math.floor(0.9 * timesMs.length)]!),
      cpuMsPerLookup: round(cpuMs / timesMs.length),
      llmCallsPerLookup: round(callCount / timesMs.length),
    }));
    const ratioName = 'median latency, as a share of the other release';
    return {
      bench: 'ask',
      machine: describeMachine(),
      figures: {
        ...current!,
        ...(other && {
          releaseMedianMs: other.medianMs,
          releaseP90Ms: other.p90Ms,
          releaseCpuMsPerLookup: other.cpuMsPerLookup,
          releaseLlmCallsPerLookup: other.llmCallsPerLookup,
        }),
        lookupCount,
        loadAverage: round(loadavg()[0]!),
      },
      goals: [
        atMost('median latency of a lookup, ms', current!.medianMs, medianMsMax),
        other === undefined
          ? skippedGoal(ratioName, '<= 1', 'no --release was given')
          : atMost(ratioName, round(current!.medianMs / other.medianMs), 1),
      ],
    };
  } finally {
    for (const end of endings.reverse()) await end();
  }
}

function findSentence(prompt: string): string {
  const locker = /What is the code of locker (L\d+)\?/.exec(prompt)?.[1];
  return new RegExp(`The code of locker ${locker} is \\d+\\.`).exec(prompt)?.[0] ?? 'I do not know.';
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

/** Returns a function that asks about one locker, checks the answer, and resolves with its latency and CPU time. */
async function startMesh(
  { command, client }: Release,
  folder: string,
  llmUrl: string,
  endings: (() => unknown)[],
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
  for (const name of ['requester', 'llm', 'documents']) {
    const bootstrap = nodes.flatMap((node) => node.addresses);
    const node = await spawnNode({ command, name, data: join(folder, name), mesh: 'bench-ask', bootstrap });
    nodes.push(node);
    endings.push(node.kill);
  }
  const pids = [process.pid, ...nodes.map(({ pid }) => pid)];
  function startAgent({ agentUrl, agentToken }: NodeProcess, ...args: string[]): void {
    const own = { AMPMESH_NODE: agentUrl, AMPMESH_TOKEN: agentToken, AMPMESH_HOME: join(folder, 'home') };
    const env = { AMPMESH_EMBEDDER: 'builtin', ...process.env, ...own };
    const child = spawn(process.execPath, [...commandFlags(), command, ...args], {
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
    if (!(await agent.listAgents()).some(({ name }) => name.startsWith('clerk'))) return false;
    // A folder answers while it is still being read.
    const { passages, pendingBy = [] } = await client.searchDocuments(agent, questionOf(lockerCount - 1));
    return pendingBy.length === 0 && passages.some(({ text }) => text.includes(codeOf(lockerCount - 1)));
  }
  for (const endMs = Date.now() + readyMsMax; !(await isReady()); await sleep(200))
    if (Date.now() > endMs) throw new AmpError('AMP-1505', `The mesh of ${command} did not become ready.`);
  return async (locker: number) => {
    const cpuBeforeMs = readCpuMs(pids);
    const startedMs = performance.now();
    const result = await client.ask(agent, { query: questionOf(locker), deadlineMs: readyMsMax });
    const timeMs = performance.now() - startedMs;
    const cpuMs = readCpuMs(pids) - cpuBeforeMs;
    const { text } = client.composeAnswer(result);
    if (result.end !== 'complete' || !text.startsWith(`The code of locker L${locker} is ${codeOf(locker)}.`))
      throw new Error(`A lookup ended as "${result.end}" with a wrong answer: ${text}`);
    return { timeMs, cpuMs };
  };
}
