/**
 * `bench history`: what past questions cost a mesh. It asks 500 real questions and watches the heaps grow. Then it
 * multiplies what they stored to 50,000, and restarts the mesh on the short and the long history in turns.
 */
import {
  cpSync,
  existsSync,
  globSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { medianOf } from '../../analysis/statistics.ts';
import { askOrRecall, createAgentKey } from '../../client.ts';
import { AmpError } from '../../protocol/errors.ts';
import { heapBytes } from './full-collection.ts';
import { backdate, multiplyHistory } from './history-copies.ts';
import { ownRelease, startLookupLlm, startMesh } from './lookup-mesh.ts';
import { atMost, type BenchReport, describeMachine, readCpuMs, round, skippedGoal } from './report.ts';

export interface HistoryBenchInit {
  /** The real questions, which are the short history. */
  readonly askedCount?: number;
  /** The long history is this many times the short one. */
  readonly factor?: number;
  /** The questions that are measured after each start. Half as many warm the mesh up. */
  readonly measuredCount?: number;
  readonly roundCount?: number;
  /** The wait before heaps are measured, in which nodes close the graphs of ended jobs. */
  readonly settleMs?: number;
  readonly progress?: ((line: string) => void) | undefined;
}

type Mesh = Awaited<ReturnType<typeof startMesh>>;

const ratioMax = 1.3;
/** At this pace, 50,000 questions take six days, so that no stored row has expired. */
const questionEveryMs = 10_000;
const waitMsMax = 60_000;
/** In the order of the mesh's process ids. */
const processNames = ['requester', 'requesterNode', 'llmNode', 'documentsNode', 'llmAgent', 'documentsAgent'];

export async function runHistoryBench({
  askedCount = 500,
  factor = 100,
  measuredCount = 40,
  roundCount = 3,
  settleMs = 32_000,
  progress,
}: HistoryBenchInit): Promise<BenchReport> {
  const key = await createAgentKey();
  // Unlike `ask`, this leaves a knowledge graph for each job, as the command line and the chat do.
  const client = { ...ownRelease.client, ask: askOrRecall, createAgentKey: async () => key };
  const llm = await startLookupLlm();
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-bench-history-'));

  /** Both histories run at one path, because a shared folder is known by its path. */
  async function withMesh<Result>(history: string, use: (mesh: Mesh) => Promise<Result>, flags?: string[]) {
    const [kept, running] = [join(folder, history), join(folder, 'mesh')];
    const endings: (() => unknown)[] = [() => renameSync(running, kept)];
    if (existsSync(kept)) renameSync(kept, running);
    try {
      const mesh = await startMesh({ ...ownRelease, client }, running, llm.url, endings, flags);
      endings.push(...mesh.nodes.map((node) => node.stop));
      return await use(mesh);
    } finally {
      for (const end of endings.reverse()) await end();
    }
  }

  /** The heaps are compared over the last third, when the caches of recent jobs are full. */
  async function askAll(mesh: Mesh) {
    const watchedCount = Math.ceil(askedCount / 3);
    const { result: first } = await mesh.lookUp(0);
    const heaps: number[][] = [];
    for (const count of [askedCount - watchedCount - 1, watchedCount]) {
      await askMany(mesh, count);
      await sleep(settleMs);
      // The mock shares the heap of the requester.
      Reflect.set(llm.calls, 'length', 0);
      heaps.push(await Promise.all(mesh.pids.map((pid) => readHeapBytes(folder, pid))));
    }
    return {
      first,
      meshId: mesh.agent.mesh,
      growth: heaps[1]!.map((bytes, at) => (bytes - heaps[0]![at]!) / watchedCount),
    };
  }

  try {
    progress?.(`asking ${askedCount} questions`);
    const { first, meshId, growth } = await withMesh('short', askAll, heapProbeFlags(folder));
    progress?.(`multiplying them to ${askedCount * factor}`);
    cpSync(join(folder, 'short'), join(folder, 'long'), { recursive: true, preserveTimestamps: true });
    const stepMs = askedCount * questionEveryMs;
    const stores = globSync('long/**/{*.sqlite,agent.db}', { cwd: folder }).map((file) => join(folder, file));
    for (const file of stores) multiplyHistory(file, { mesh: meshId, factor, stepMs });
    // The stores were changed from outside, so this start waits for their check.
    const recoveryCpuMs = await withMesh('long', async ({ agent, startCpuMs }) => {
      for (const space of [first.space, backdate(first.space, (factor - 1) * stepMs)])
        if (!JSON.stringify(await agent.query('space', space)).includes(String(first.deliverable!.content)))
          throw new Error(`The answer in the space ${space} is no longer readable.`);
      return Math.max(...startCpuMs);
    });
    const runs = { short: [] as Record<string, number>[], long: [] as Record<string, number>[] };
    for (let turn = 1; turn <= roundCount; turn++)
      for (const [history, done] of Object.entries(runs)) {
        progress?.(`round ${turn} of ${roundCount} on the ${history} history`);
        done.push(await withMesh(history, (mesh) => measure(mesh, measuredCount)));
      }
    const compared = Object.keys(runs.short[0]!).map((name) => {
      const medianIn = (done: typeof runs.short) => round(medianOf(done.map((run) => run[name]!)));
      return { name, short: medianIn(runs.short), long: medianIn(runs.long) };
    });
    return {
      bench: 'history',
      machine: describeMachine(),
      figures: {
        ...Object.fromEntries(
          compared.flatMap(({ name, short, long }) => [
            [`${name}Short`, short],
            [`${name}Long`, long],
          ]),
        ),
        recoveryCpuMsLong: recoveryCpuMs,
        storeMegabytesLong: round(Math.max(...stores.map((file) => statSync(file).size)) / 1e6),
        ...Object.fromEntries(
          growth.map((bytes, at) => [`${processNames[at]}HeapBytesPerQuestion`, Math.round(bytes)]),
        ),
      },
      goals: compared.map(({ name, short, long }) => {
        const goal = `${name}, long history over short`;
        return short > 0
          ? atMost(goal, round(long / short), ratioMax)
          : skippedGoal(goal, `<= ${ratioMax}`, 'CPU time is measured only on Linux');
      }),
    };
  } finally {
    await llm.stop();
    rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
  }
}

async function askMany(mesh: Mesh, count: number): Promise<void> {
  for (let turn = 1; turn <= count; turn++) await mesh.lookUp(turn);
}

async function measure(mesh: Mesh, count: number): Promise<Record<string, number>> {
  // A restarted node lists the agents of its last run before they can be reached again.
  const isAnswered = () =>
    mesh.lookUp(0).then(
      () => true,
      () => false,
    );
  for (const endMs = Date.now() + waitMsMax; Date.now() < endMs && !(await isAnswered());) await sleep(1_000);
  await askMany(mesh, Math.ceil(count / 2));
  // This shows work that a process has put off until after its start.
  const startAndWarmUpCpuMs = readCpuMs(mesh.pids.slice(1));
  const beforeMs = readCpuMs(mesh.pids);
  await askMany(mesh, count);
  const ofNodes = mesh.nodes.flatMap(({ name, residentBytes }, at) => [
    [`${name}NodeStartCpuMs`, mesh.startCpuMs[at]],
    [`${name}NodeMegabytes`, residentBytes() / 1e6],
  ]);
  return {
    questionCpuMs: (readCpuMs(mesh.pids) - beforeMs) / count,
    startAndWarmUpCpuMs,
    ...Object.fromEntries(ofNodes),
  };
}

/** Flags of Node that make a process write the size of its live heap to a file when it gets SIGUSR2. */
function heapProbeFlags(folder: string): string[] {
  const code = `process.on('SIGUSR2', () => {
    for (let i = 0; i < 4; i++) gc();
    const { heapUsed, arrayBuffers } = process.memoryUsage();
    const file = ${JSON.stringify(join(folder, 'heap-'))} + process.pid;
    process.getBuiltinModule('fs').appendFileSync(file, String(heapUsed + arrayBuffers));
  });`;
  return ['--expose-gc', `--import=data:text/javascript,${encodeURIComponent(code)}`];
}

async function readHeapBytes(folder: string, pid: number): Promise<number> {
  if (pid === process.pid) return heapBytes();
  const file = join(folder, `heap-${pid}`);
  rmSync(file, { force: true });
  process.kill(pid, 'SIGUSR2');
  // A signal has no reply, so the file is polled.
  for (const endMs = Date.now() + waitMsMax; Date.now() < endMs; await sleep(50)) {
    const bytes = existsSync(file) ? Number(readFileSync(file, 'utf8')) : 0;
    if (bytes > 0) return bytes;
  }
  throw new AmpError('AMP-1505', `The process ${pid} did not report the size of its heap.`);
}
