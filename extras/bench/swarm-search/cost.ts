/** The CPU time of all processes for an attempt whose own work is next to nothing. It includes the verification. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createMirror, git, readIdentity } from '../../../apps/build/git/index.ts';
import { openSandbox } from '../../../apps/build/sandbox/index.ts';
import { runSwarm, startSwarm } from '../../../apps/swarm/client/index.ts';
import {
  type Editor,
  joinRepositorySearches,
  openRepositorySearch,
  openSearchRepository,
} from '../../../apps/swarm/host/index.ts';
import type { Agent } from '../../../client/connection/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { atLeast, atMost, type BenchPart, readCpuMs, round } from '../report.ts';
import type { Instance } from './problems.ts';
import { type BenchMesh, runWorker, searchOnMesh } from './run-workers.ts';

/** One attempt in five improves on its parent. */
const nudge = (score: number, random: () => number) => score + random() - 0.8;

const trivial: Instance = {
  name: 'number',
  problem: { name: 'number', goal: 'maximize', exact: true, score: Number },
  data: null,
  start: 1,
  createWorker: () => ({
    directions: () => [...'abcdefgh'],
    propose: ({ parent, random }) => ({ candidate: nudge(parent.score, random) }),
  }),
};

/** `search` returns its number of attempts. */
async function measureCpuMs(
  { nodes }: BenchMesh,
  search: () => Promise<{ attemptCount: number }>,
): Promise<number> {
  if (process.platform !== 'linux') throw new AmpError('AMP-1502', 'CPU time can be measured only on Linux.');
  function read(): number {
    // Fields 16 and 17 of proc(5): the time of ended children, in ticks of 10 ms.
    const fields = readFileSync('/proc/self/stat', 'utf8').split(') ').at(-1)!.split(' ');
    return (
      readCpuMs([process.pid, ...nodes.map(({ pid }) => pid)]) +
      10 * (Number(fields[13]) + Number(fields[14]))
    );
  }
  const before = read();
  const { attemptCount } = await search();
  return round((read() - before) / attemptCount);
}

async function measureGrowth(
  mesh: BenchMesh,
  { name, count, msMax }: { name: string; count: number; msMax: number },
  search: (attempts: number) => Promise<{ attemptCount: number }>,
): Promise<BenchPart> {
  const short = await measureCpuMs(mesh, () => search(count));
  mesh.progress?.(`${name}: ${short} ms of CPU time for each of ${count} attempts`);
  const long = await measureCpuMs(mesh, () => search(10 * count));
  return {
    figures: {
      [`${name}, ${count} attempts: CPU ms each`]: short,
      [`${name}, ${10 * count} attempts: CPU ms each`]: long,
    },
    goals: [
      atMost(`${name}: CPU ms per attempt`, short, msMax),
      atMost(`${name}: growth at ten times the attempts`, round(long / short), 1.5),
    ],
  };
}

const searchNumbers = (agents: readonly Agent[], attempts: number) =>
  searchOnMesh(agents, trivial, (ports) =>
    Promise.all(ports.map((port, at) => runWorker(port, trivial, attempts / ports.length, `${at}`))),
  );

export async function measureCost(mesh: BenchMesh): Promise<BenchPart> {
  const agents = await mesh.connect(8);
  const count = mesh.isTiny ? 8 : 200;
  // Warms up the JavaScript compiler.
  await searchNumbers(agents, count);
  return measureGrowth(mesh, { name: 'JSON', count, msMax: 20 }, (attempts) =>
    searchNumbers(agents, attempts),
  );
}

/** A repository whose score is in `file-1`, and a machine whose workers change that. */
async function createProject(mesh: BenchMesh) {
  const clone = await createMirror(join(mesh.folder, 'project'), '');
  for (let at = 0; at < 100; at += 1) writeFileSync(join(clone, `file-${at}`), `${at}\n`);
  await git(clone, ['add', '.']);
  await git(clone, ['commit', '--message', 'Start'], { env: await readIdentity(clone, 'bench') });
  const base = await git(clone, ['rev-parse', 'HEAD']);
  const edit: Editor = async ({ copy, parent, random }) => {
    writeFileSync(join(copy.path, 'file-1'), String(nudge(parent.score, random)));
    return {};
  };
  const ended = new AbortController();
  const machine = {
    workspace: { sandbox: await openSandbox({}), timeoutMs: 600_000 },
    editors: [edit],
    signal: ended.signal,
  };
  return { clone, base, ended, machine };
}

export async function measureGitCost(mesh: BenchMesh): Promise<BenchPart> {
  const [user, ...others] = await mesh.connect(mesh.nodes.length);
  const { clone, base, ended, machine } = await createProject(mesh);
  const helping = others.map((agent) =>
    joinRepositorySearches(agent, {
      ...machine,
      note: () => undefined,
      warn: (line) => ended.abort(new Error(line)),
    }),
  );
  const data = { base, scorer: 'cat file-1', tests: [], protect: ['file-0'], network: 'none' as const };
  const repository = await openSearchRepository(user!, base, clone);
  const { problem, memberOf } = await openRepositorySearch(
    repository,
    data,
    { goal: 'maximize', exact: true },
    machine,
  );
  return measureGrowth(mesh, { name: 'git', count: mesh.isTiny ? 1 : 10, msMax: 500 }, async (attempts) => {
    const swarm = await startSwarm(user!, problem, { start: await repository.upload(base), data, attempts });
    return runSwarm(swarm, problem, await memberOf(swarm));
  }).finally(() => {
    ended.abort();
    return Promise.all(helping);
  });
}

/** How much the workers of one machine overlap when the scorer waits, as it does for a GPU. */
export async function measureOverlap(mesh: BenchMesh): Promise<BenchPart> {
  const [user] = await mesh.connect(1);
  const { clone, base, machine } = await createProject(mesh);
  const data = {
    base,
    scorer: `sleep ${mesh.isTiny ? 0 : 15}; cat file-1`,
    tests: [],
    protect: ['file-0'],
    network: 'none' as const,
  };
  async function countPerHour(workerCount: number): Promise<number> {
    const repository = await openSearchRepository(user!, base, clone);
    const editors = Array(workerCount).fill(machine.editors[0]);
    const { problem, memberOf } = await openRepositorySearch(
      repository,
      data,
      { goal: 'maximize', exact: true },
      { ...machine, editors },
    );
    const attempts = workerCount * (mesh.isTiny ? 1 : 8);
    const swarm = await startSwarm(user!, problem, { start: await repository.upload(base), data, attempts });
    await runSwarm(swarm, problem, await memberOf(swarm));
    const failure = swarm.view.attempts.find((one) => one.failure)?.failure;
    if (failure !== undefined) throw new Error(`An attempt failed: ${failure}`);
    const lastAtMs = swarm.view.attempts.findLast(({ isMerge }) => !isMerge)!.at;
    return round((attempts * 3_600_000) / (lastAtMs - swarm.view.start.at));
  }
  const [one, eight] = [await countPerHour(1), await countPerHour(8)];
  return {
    figures: { 'attempts an hour, one worker': one, 'attempts an hour, eight workers': eight },
    goals: [atLeast('attempts of eight workers for each of one worker', round(eight / one), 6)],
  };
}

/** Each agent has its own key and socket. The agents of one node share one subscription to the search. */
export async function measureCrowd(mesh: BenchMesh): Promise<BenchPart> {
  let requestCount = 0;
  const count = (agent: Agent): Agent =>
    Object.assign(Object.create(agent), {
      askNode(message: Parameters<Agent['askNode']>[0]) {
        requestCount += 1;
        return agent.askNode(message);
      },
    });
  const readMiB = () => round(Math.max(...mesh.nodes.map((node) => node.residentBytes())) / 2 ** 20);
  const idleMiB = readMiB();
  const agents = (await mesh.connect(mesh.isTiny ? 10 : 1_000)).map(count);
  const attempts = 2 * agents.length;
  const cpuMs = await measureCpuMs(mesh, () => searchNumbers(agents, attempts));
  const figures = {
    'crowd: agents': agents.length,
    'crowd: attempts': attempts,
    'crowd: CPU ms per attempt': cpuMs,
    'crowd: requests to nodes per attempt': round(requestCount / attempts),
    'crowd: MiB of the largest node before': idleMiB,
    'crowd: MiB of the largest node after': readMiB(),
    "crowd: MiB of the agents' process": round(process.memoryUsage.rss() / 2 ** 20),
  };
  return { figures, goals: [] };
}
