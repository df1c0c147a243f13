/**
 * `bench operations`: the CPU time of each main operation through each interface, small and large, beside NATS. A
 * requester is on one node, and a worker on each of three others. The ways take turns, first with one operation at a time.
 * TypeScript and NATS then run 64 at once. The sizes lie on both sides of each limit at which a value travels another way.
 */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { loadavg, tmpdir } from 'node:os';
import { extname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { medianOf } from '../../../analysis/statistics.ts';
import { findPython } from '../../../node/local/find-python.ts';
import { findNatsVersion, spawnNats } from '../../../node/local/spawn-nats.ts';
import { type NodeProcess, spawnNode } from '../../../node/local/spawn-node.ts';
import { readPackageInfo } from '../../../node/package-info.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { type Endings, measureRound, type Way as Side, startParty } from '../parties.ts';
import {
  atMost,
  type BenchGoal,
  type BenchReport,
  describeMachine,
  readWrittenBytes,
  round,
  skippedGoal,
} from '../report.ts';
import { busyLaneCount, type Order, type PartyInit, type Way } from './orders.ts';

export interface OperationsBenchInit {
  readonly size?: string | undefined;
  /** The operations to measure, separated by commas. */
  readonly part?: string | undefined;
  readonly progress?: ((line: string) => void) | undefined;
}

type Row = readonly [Order['operation'], size: number, count: number, ways: readonly Way[]];

const clients = ['typescript', 'python', 'thin'] as const;
const all = [...clients, 'http', 'nats'] as const;
const busyWays: readonly Way[] = ['typescript', 'nats', 'jetstream'];
const rows: readonly Row[] = [
  ['call', 60, 400, all],
  ['call', 14_000, 100, ['typescript', 'nats']],
  ['call', 28_000, 100, ['typescript', 'nats']],
  ['call', 100_000, 50, all],
  ['call', 190_000, 30, ['typescript', 'nats']],
  ['call', 200_000, 30, ['typescript', 'nats']],
  // A thin agent's frame is too small for it.
  ['call', 1_000_000, 8, ['typescript', 'python', 'http', 'nats']],
  ['stream', 10, 100, all],
  ['stream', 1_000, 12, all],
  ['keyed', 60, 40, [...clients, 'http']],
  ['keyed', 50_000, 12, [...clients, 'http']],
  ['keyed', 65_000, 12, ['typescript']],
  ['coalition', 1, 60, [...clients, 'nats']],
  ['coalition', 20, 8, [...clients, 'nats']],
  ['vote', 60, 25, [...clients, 'nats']],
  ['publish', 60, 200, [...clients, 'nats']],
  ['publish', 12_000, 40, ['typescript', 'nats']],
  ['publish', 50_000, 20, [...clients, 'nats']],
  ['claim', 60, 60, clients],
  ['set', 60, 60, clients],
  ['queue', 60, 40, [...clients, 'jetstream']],
  ['queue', 15_000, 20, ['typescript', 'jetstream']],
  ['queue', 17_000, 20, ['typescript', 'jetstream']],
  ['queue', 50_000, 12, [...clients, 'jetstream']],
  ['queue', 60_000, 12, ['typescript', 'jetstream']],
  ['queue', 65_000, 12, ['typescript', 'jetstream']],
];
/** CPU time is counted in ticks of 10 ms, so a cheaper way needs more operations. */
const natsFactor = 5;
/** A busy operation is cheaper too. */
const busyFactor = 4;

const goals = [
  ['stream.1000.thin', 'stream.1000.typescript', 2],
  ['call.60.thin', 'call.60.typescript', 1.4],
  ['stream.1000.typescript.busy', 'stream.1000.nats.busy', 2],
  ['call.28000.typescript.busy', 'call.14000.typescript.busy', 2],
  ['call.200000.typescript.busy', 'call.190000.typescript.busy', 2],
  ['queue.17000.typescript.busy', 'queue.17000.jetstream.busy', 6],
  ['queue.50000.typescript.busy', 'queue.50000.jetstream.busy', 6],
  ['queue.65000.typescript.busy', 'queue.60000.typescript.busy', 2],
  // No profile shows a way to halve these, so they guard the present cost with a margin of a third.
  ['call.60.typescript.busy', 'call.60.nats.busy', 11],
  ['call.1000000.typescript', 'call.1000000.nats', 13],
  ['publish.60.typescript', 'publish.60.nats', 52],
  ['set.60.typescript', 'claim.60.typescript', 2.2],
] as const;

/** Seven are needed: one from the publisher to its node, three to the other nodes, and three to their agents. */
const publishedCopiesMax = 9.5;

export async function runOperationsBench({
  size,
  part,
  progress,
}: OperationsBenchInit): Promise<BenchReport> {
  const chosen = rows.filter(([operation]) => part?.split(',').includes(operation) ?? true);
  if (chosen.length === 0) throw new AmpError('AMP-1502', `There is no operation "${part}".`);

  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-bench-'));
  const endings: Endings = [() => rmSync(folder, { recursive: true, force: true, maxRetries: 3 })];
  const figures: Record<string, number> = {};
  try {
    const sides = await startSides(
      folder,
      endings,
      new Set(chosen.flatMap(([, , , ways]) => ways)),
      progress,
    );
    for (const row of chosen) {
      progress?.(`${row[0]} of size ${row[1]}`);
      for (const isBusy of [false, true]) {
        Object.assign(figures, await measureRow(row, sides, { isBusy, isTiny: size === 'tiny' }));
      }
    }
  } finally {
    for (const end of endings.reverse()) await end();
  }

  return {
    bench: 'operations',
    machine: describeMachine(),
    figures: { ...figures, loadAverage: round(loadavg()[0]!) },
    goals: [
      ...goals.map(([own, other, max]) =>
        judge(
          `${own}, as a multiple of ${other}`,
          figures[`${own}.cpuMs`]! / figures[`${other}.cpuMs`]!,
          max,
        ),
      ),
      judge(
        'copies of a published message',
        figures['publish.12000.typescript.busy.copies']!,
        publishedCopiesMax,
      ),
    ],
  };
}

function judge(name: string, value: number, max: number): BenchGoal {
  return Number.isFinite(value)
    ? atMost(name, round(value), max)
    : skippedGoal(name, `<= ${max}`, 'not measured');
}

/** Returns the medians of the rounds after the first two, which warm up. */
async function measureRow(
  [operation, size, count, ways]: Row,
  sides: ReadonlyMap<Way, Side>,
  { isBusy, isTiny }: { readonly isBusy: boolean; readonly isTiny: boolean },
) {
  const laneCount = isBusy ? busyLaneCount : 1;
  const roundCount = isBusy ? Math.max(laneCount, busyFactor * count) : count;
  const chosen = ways.filter((way) => sides.has(way) && (!isBusy || busyWays.includes(way)));
  const results: [name: string, value: number][] = [];

  for (let at = isTiny ? 2 : -2; at < 3; at++) {
    for (const way of chosen) {
      const side = sides.get(way)!;
      const total = isTiny ? laneCount : roundCount * (way === 'nats' ? natsFactor : 1);
      const pids = [side.caller.pid, ...side.pids];
      const bytesBefore = readWrittenBytes(pids);
      const { cpuMs } = await measureRound(side, total, laneCount, { operation, size });
      if (at < 0) continue;

      const name = `${operation}.${size}.${way}${isBusy ? '.busy' : ''}`;
      const copies = (readWrittenBytes(pids) - bytesBefore) / total / size;
      results.push([`${name}.cpuMs`, cpuMs]);
      if (operation === 'publish' && size > 1_000 && copies > 0) results.push([`${name}.copies`, copies]);
    }
  }

  const byName = [...Map.groupBy(results, ([name]) => name)];
  return Object.fromEntries(
    byName.map(([name, list]) => [name, round(medianOf(list.map(([, value]) => value)))]),
  );
}

async function startSides(
  folder: string,
  endings: Endings,
  ways: ReadonlySet<Way>,
  progress: OperationsBenchInit['progress'],
) {
  const nodes: NodeProcess[] = [];
  for (const name of ['a', 'b', 'c', 'd']) {
    const bootstrap = nodes.flatMap(({ addresses }) => addresses);
    const node = await spawnNode({ name, data: join(folder, name), mesh: 'operations', bootstrap });
    nodes.push(node);
    endings.push(node.kill);
  }

  const python = findPython(process.cwd(), process.env);
  // The agents keep their keys in the benchmark's folder.
  const env = { ...process.env, PYTHONPATH: python.PYTHONPATH, AMPMESH_HOME: join(folder, 'home') };
  const commands = {
    python: [python.program, '-B', join(readPackageInfo().root, 'extras/bench/operations/python_party.py')],
    other: [process.execPath, fileURLToPath(new URL(`party${extname(import.meta.url)}`, import.meta.url))],
  };
  function start(init: PartyInit) {
    const [program, ...words] = init.way === 'python' ? commands.python : commands.other;
    return startParty(endings, { program: program!, env }, ...words, JSON.stringify(init));
  }

  const sides = new Map<Way, Side>();
  async function addSide(way: Way, places: PartyInit['nodes'], pids: readonly number[]): Promise<void> {
    const workers = way === 'http' ? [] : [await start({ way, isWorker: true, nodes: places })];
    const caller = await start({ way, isWorker: false, nodes: places });
    sides.set(way, { caller, pids: [...pids, ...workers.map(({ pid }) => pid)] });
  }

  const places = nodes.map(({ agentUrl: url, agentToken: token }) => ({ url, token }));
  const hasPython =
    spawnSync(python.program, ['-B', '-c', 'import ampmesh, websockets'], { env }).status === 0;
  const pids = nodes.map(({ pid }) => pid);
  for (const way of clients) {
    if (way !== 'python' || hasPython) await addSide(way, places, pids);
    else progress?.('Python is left out. To measure it, run this where "pip install ampmesh" has run.');
  }
  await addSide('http', [{ ...places[0]!, token: nodes[0]!.token }], sides.get('typescript')!.pids);

  if ((await findNatsVersion()) === undefined) {
    progress?.('NATS is left out. To measure it, install nats-server.');
  } else {
    const natsInit = { serverCount: 1, jetstream: false, config: 'max_payload: 8MB' } as const;
    const nats = await spawnNats(join(folder, 'nats'), natsInit);
    endings.push(() => nats.stop());
    await addSide('nats', [{ url: nats.url, token: '' }], nats.pids);
    if (ways.has('jetstream')) {
      const cluster = await spawnNats(join(folder, 'jetstream'));
      endings.push(() => cluster.stop());
      await addSide(
        'jetstream',
        cluster.url.split(',').map((url) => ({ url, token: '' })),
        cluster.pids,
      );
    }
  }
  return sides;
}
