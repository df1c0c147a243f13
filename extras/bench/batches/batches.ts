/** `bench batches`: CPU time, stored bytes and memory for each empty input of a batch, beside a plain queue and Temporal. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { loadavg, tmpdir } from 'node:os';
import { extname, join, resolve } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { fileURLToPath } from 'node:url';
import { medianOf } from '../../../analysis/statistics.ts';
import { findFreePorts } from '../../../node/local/free-ports.ts';
import { spawnNode } from '../../../node/local/spawn-node.ts';
import { type Endings, measureRound, requireLoopbackOnly, startParty, type Way } from '../parties.ts';
import { atMost, type BenchReport, describeMachine, round, skippedGoal } from '../report.ts';
import type { BatchesPartyInit } from './batches-party.ts';

export interface BatchesBenchInit {
  /** A folder in which Temporal's packages `client`, `worker` and `workflow` are installed. `temporal` must be on the PATH. */
  readonly data?: string | undefined;
  readonly roundCount?: number;
  readonly roundSize?: number;
  readonly progress?: ((line: string) => void) | undefined;
}

type StoringWay = Way & { readonly data: string };

const concurrency = 16;
const program = fileURLToPath(new URL(`batches-party${extname(import.meta.url)}`, import.meta.url));
const start = (endings: Endings, init: BatchesPartyInit) =>
  startParty(endings, process.execPath, program, JSON.stringify(init));

export async function runBatchesBench({
  data,
  roundCount = 3,
  roundSize = 1_000,
  progress,
}: BatchesBenchInit): Promise<BenchReport> {
  if (data !== undefined) requireLoopbackOnly('Temporal');
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-bench-'));
  const endings: Endings = [() => rmSync(folder, { recursive: true, force: true, maxRetries: 3 })];
  const figures: Record<string, number> = {};

  async function measure(name: string, way: StoringWay, count: number) {
    progress?.(`${name}, ${count} inputs`);
    const bytesBefore = measureStore(way.data);
    const { cpuMs, perSecond } = await measureRound(way, count, concurrency);
    return { name, cpuMs, perSecond, bytes: (measureStore(way.data) - bytesBefore) / count };
  }

  function note(rounds: readonly Awaited<ReturnType<typeof measure>>[]): void {
    for (const [name, own] of Map.groupBy(rounds, (round) => round.name)) {
      for (const figure of ['cpuMs', 'perSecond', 'bytes'] as const) {
        figures[`${name}.${figure}`] = round(medianOf(own.map((result) => result[figure])));
      }
    }
  }

  try {
    const ways = {
      ...(await startMesh(endings, folder)),
      ...(data && (await startTemporal(endings, folder, resolve(data)))),
    };
    const rounds = [];
    for (let at = 0; at <= roundCount; at++) {
      for (const [name, way] of Object.entries(ways)) rounds.push(await measure(name, way, roundSize));
    }
    // The first round warms up.
    note(rounds.slice(Object.keys(ways).length));
    figures['ampmesh.peakMiB'] = readPeakMiB(ways.safe!.pids);
    if (ways.activity) figures['temporal.peakMiB'] = readPeakMiB(ways.activity.pids);

    figures['node.peakMiB'] = readPeakMiB(ways.safe!.pids.slice(0, 1));
    note([await measure('large', ways.safe!, 100 * roundSize)]);
    figures['large.node.peakMiB'] = readPeakMiB(ways.safe!.pids.slice(0, 1));
  } finally {
    for (const end of endings.reverse()) await end();
  }

  const ratio = (own: string, other: string) => round(figures[own]! / figures[other]!);
  const againstTemporal = ['safe', 'unsafe', 'state'].map((name) => {
    const goal = `CPU time of an input (${name}), as a share of a Temporal activity`;
    return data
      ? atMost(goal, ratio(`${name}.cpuMs`, 'activity.cpuMs'), 0.2)
      : skippedGoal(goal, '<= 0.2', 'no --data was given');
  });
  const goals = [
    ...againstTemporal,
    atMost(
      'Stored bytes of an input with a state, as a multiple of a queued task',
      ratio('state.bytes', 'queue.bytes'),
      2,
    ),
    atMost('CPU time of an input in a batch of 100 times the size', ratio('large.cpuMs', 'safe.cpuMs'), 1.2),
  ];
  return {
    bench: 'batches',
    machine: describeMachine(),
    figures: { ...figures, loadAverage: round(loadavg()[0]!) },
    goals,
  };
}

async function startMesh(endings: Endings, folder: string): Promise<Record<string, StoringWay>> {
  const data = join(folder, 'node');
  const started = await spawnNode({ name: 'n0', data, mesh: 'batches', bootstrap: [] });
  endings.push(started.kill);
  const node = { url: started.agentUrl, token: started.agentToken };
  const pids = [started.pid, (await start(endings, { role: 'worker', node })).pid];

  const ways: Record<string, StoringWay> = {};
  for (const way of ['safe', 'unsafe', 'state', 'queue']) {
    ways[way] = { caller: await start(endings, { role: 'caller', node, way }), pids, data };
  }
  return ways;
}

async function startTemporal(
  endings: Endings,
  folder: string,
  installed: string,
): Promise<Record<string, StoringWay>> {
  const data = join(folder, 'temporal');
  const [port] = await findFreePorts(1);
  const flags = [
    '--headless',
    '--ip',
    '127.0.0.1',
    '--port',
    String(port),
    '--db-filename',
    join(data, 'temporal.sqlite'),
  ];
  mkdirSync(data);
  const server = spawn('temporal', ['server', 'start-dev', ...flags], { stdio: 'ignore' });
  await once(server, 'spawn');
  endings.push(() => server.kill('SIGKILL'));

  const shared = { address: `127.0.0.1:${port}`, installed };
  const activity = await start(endings, { role: 'temporal-caller', ...shared });
  const local = await start(endings, { role: 'temporal-caller', ...shared, way: 'local' });
  const pids = [server.pid!, (await start(endings, { role: 'temporal-worker', ...shared })).pid];
  return { activity: { caller: activity, pids, data }, local: { caller: local, pids, data } };
}

/** The used pages of each SQLite database, and the size of each other file. It reads a copy, because a node locks its own. */
function measureStore(data: string): number {
  const copy = `${data}-copy`;
  cpSync(data, copy, {
    recursive: true,
    filter: (path) => !statSync(path, { throwIfNoEntry: false })?.isSocket(),
  });
  const files = globSync('**', { cwd: copy }).map((name) => join(copy, name));

  let bytes = 0;
  for (const path of files.filter((file) => !/-(wal|shm|journal)$/.test(file) && statSync(file).isFile())) {
    const base = path.endsWith('.sqlite') ? new DatabaseSync(path) : undefined;
    const read = (pragma: string) => Number(base!.prepare(`PRAGMA ${pragma}`).get()![pragma]);
    bytes += base ? (read('page_count') - read('freelist_count')) * read('page_size') : statSync(path).size;
    base?.close();
  }
  rmSync(copy, { recursive: true });
  return bytes;
}

function readPeakMiB(pids: readonly number[]): number {
  const peaks = pids.map((pid) =>
    Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))![1]),
  );
  return Math.round(peaks.reduce((sum, kib) => sum + kib, 0) / 1_024);
}
