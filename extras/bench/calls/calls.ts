/**
 * `bench calls`: one agent calls another's skill across two nodes. Calls with a key, another release, AutoGen Core's gRPC runtime, NATS
 * request-reply and a bare libp2p stream take turns with it. Each caller and worker is a process of its own.
 */

import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { loadavg, tmpdir } from 'node:os';
import { extname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { medianOf } from '../../../analysis/statistics.ts';
import { findFreePorts, findNatsVersion, spawnNats } from '../../../node/local/spawn-nats.ts';
import { type NodeProcess, spawnNode } from '../../../node/local/spawn-node.ts';
import { listReleases } from '../lookup-mesh.ts';
import { atMost, type BenchReport, describeMachine, round, skippedGoal } from '../report.ts';
import { type Endings, measureRound, type Party, type Round, startParty, type Way } from './parties.ts';
import type { PartyInit } from './party.ts';
import { runStepsBench } from './steps.ts';

export interface CallsBenchInit {
  /** A clone of another release with its dependencies, or its installed package. */
  readonly release?: string | undefined;
  /** `steps` selects the benchmark of `steps.ts`. */
  readonly part?: string | undefined;
  readonly roundCount?: number;
  /** The calls of one round, singly. With 16 at once, a round has four times as many. */
  readonly roundSize?: number;
  readonly progress?: ((line: string) => void) | undefined;
}

const warmUpRoundCount = 2;
const beside = (path: string) => fileURLToPath(new URL(path, import.meta.url));

export async function runCallsBench(init: CallsBenchInit): Promise<BenchReport> {
  if (init.part === 'steps') return runStepsBench(init);

  const { roundCount = 5, roundSize = 400, progress } = init;
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-bench-'));
  const endings: Endings = [() => rmSync(folder, { recursive: true, force: true, maxRetries: 3 })];
  const figures: Record<string, number> = {};
  try {
    const ways = await startWays(folder, init.release, endings);
    for (const concurrency of [16, 1]) {
      const count = concurrency === 1 ? roundSize : 4 * roundSize;
      const results = new Map([...ways.keys()].map((name) => [name, [] as Round[]]));
      for (let at = -warmUpRoundCount; at < roundCount; at++) {
        progress?.(`${concurrency} at once, ${at < 0 ? 'warming up' : `round ${at + 1} of ${roundCount}`}`);
        for (const [name, way] of ways) {
          const result = await measureRound(way, count, concurrency);
          if (at >= 0) results.get(name)!.push(result);
        }
      }
      for (const [name, rounds] of results)
        for (const figure of ['cpuMs', 'medianMs', 'perSecond'] as const)
          figures[`${name}.at${concurrency}.${figure}`] = round(medianOf(rounds.map((one) => one[figure])));
    }
  } finally {
    for (const end of endings.reverse()) await end();
  }
  // The other release is meant to be the previous one.
  const shares = [
    ['release', 1, 1.05, 'no --release was given'],
    ['release', 16, 1.05, 'no --release was given'],
    ['autogen', 16, 0.333, 'pip install "autogen-ext[grpc]"'],
  ] as const;
  return {
    bench: 'calls',
    machine: describeMachine(),
    figures: { ...figures, loadAverage: round(loadavg()[0]!) },
    goals: shares.map(([other, at, max, why]) => {
      const name = `CPU time of a call with ${at} at once, as a share of ${other}`;
      const [own, theirs] = ['ampmesh', other].map((one) => figures[`${one}.at${at}.cpuMs`]);
      return theirs ? atMost(name, round(own! / theirs), max) : skippedGoal(name, `<= ${max}`, why);
    }),
  };
}

async function startWays(folder: string, release: string | undefined, endings: Endings) {
  const ways = new Map<string, Way>();
  const start = (init: PartyInit) =>
    startParty(endings, process.execPath, beside(`party${extname(import.meta.url)}`), JSON.stringify(init));

  const [own, other] = (await listReleases(release)).map(({ command }) => command);
  for (const [name, command] of Object.entries({
    ampmesh: own!,
    keyed: own!,
    ...(other && { release: other }),
  })) {
    const nodes: NodeProcess[] = [];
    const parties: Party[] = [];
    const isKeyed = name === 'keyed';
    // With a third node, the state has three keepers.
    for (const role of ['worker', 'caller', ...(isKeyed ? ['keeper'] : [])]) {
      const [data, bootstrap] = [join(folder, name, role), nodes.flatMap((one) => one.addresses)];
      const node = await spawnNode({ command, name: `n${nodes.length}`, data, mesh: name, bootstrap });
      nodes.push(node);
      endings.push(node.kill);
      const address = { url: node.agentUrl, token: node.agentToken };
      const init = {
        isWorker: role === 'worker',
        isKeyed,
        node: address,
        ...(name === 'release' && { release }),
      };
      if (role !== 'keeper') parties.push(await start({ way: 'mesh', ...init }));
    }
    ways.set(name, { caller: parties[1]!, pids: [...nodes, parties[0]!].map(({ pid }) => pid) });
  }
  if (spawnSync('python3', ['-c', 'import autogen_ext.runtimes.grpc']).status === 0) {
    const [address, parties] = [`127.0.0.1:${(await findFreePorts(1))[0]}`, [] as Party[]];
    for (const role of ['host', 'worker', 'caller'])
      parties.push(
        await startParty(endings, 'python3', beside('../baseline/calls_autogen.py'), role, address),
      );
    ways.set('autogen', { caller: parties.pop()!, pids: parties.map(({ pid }) => pid) });
  }
  if ((await findNatsVersion()) !== undefined) {
    const nats = await spawnNats(join(folder, 'nats'), { serverCount: 1, jetstream: false });
    endings.push(() => nats.stop());
    const { pid } = await start({ way: 'nats', isWorker: true, address: nats.url });
    const caller = await start({ way: 'nats', isWorker: false, address: nats.url });
    ways.set('nats', { caller, pids: [pid, ...nats.pids] });
  }
  const { pid, address } = await start({ way: 'libp2p', isWorker: true });
  return ways.set('libp2p', {
    caller: await start({ way: 'libp2p', isWorker: false, address }),
    pids: [pid],
  });
}
