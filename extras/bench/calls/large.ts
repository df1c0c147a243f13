/** `bench calls --part large`: inputs of 1 MB and streams of 1,000 words across two nodes, in turns with NATS. */
import { globSync, mkdtempSync, rmSync } from 'node:fs';
import { loadavg, tmpdir } from 'node:os';
import { extname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { medianOf } from '../../../analysis/statistics.ts';
import { findNatsVersion, spawnNats } from '../../../node/local/spawn-nats.ts';
import { spawnNode } from '../../../node/local/spawn-node.ts';
import { atMost, type BenchReport, describeMachine, round, skippedGoal } from '../report.ts';
import type { LargePartyInit, Load } from './large-party.ts';
import { type Endings, measureRound, startParty, type Way } from './parties.ts';

export interface LargeBenchInit {
  readonly roundCount?: number;
  /** The calls of 1 MB in one round. A round has a quarter as many streams. */
  readonly roundSize?: number;
  readonly progress?: ((line: string) => void) | undefined;
}

const concurrency = 4;
const program = fileURLToPath(new URL(`large-party${extname(import.meta.url)}`, import.meta.url));
const sharesMax = { text: 5, bytes: 12 } as const;

export async function runLargeBench({
  roundCount = 5,
  roundSize = 40,
  progress,
}: LargeBenchInit): Promise<BenchReport> {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-bench-'));
  const endings: Endings = [() => rmSync(folder, { recursive: true, force: true, maxRetries: 3 })];
  const figures: Record<string, number> = {};
  let fileCount: number;
  try {
    const startWays = await startServers(folder, endings);
    for (const load of ['text', 'bytes', 'stream'] as const) {
      const parties: Endings = [];
      endings.push(() => parties.map((end) => end()));
      const ways = await startWays(load, parties);
      const cpuMs = new Map([...ways.keys()].map((name) => [name, [] as number[]]));
      for (let at = -1; at < roundCount; at++) {
        progress?.(`${load}, ${at < 0 ? 'warming up' : `round ${at + 1} of ${roundCount}`}`);
        for (const [name, way] of ways) {
          const result = await measureRound(
            way,
            Math.ceil(roundSize / (load === 'stream' ? 4 : 1)),
            concurrency,
          );
          if (at >= 0) cpuMs.get(name)!.push(result.cpuMs);
        }
      }

      for (const [name, rounds] of cpuMs) figures[`${name}.${load}.cpuMs`] = round(medianOf(rounds));
      for (const end of parties) end();
    }
    fileCount = globSync('*/{blobs,values}/*', { cwd: folder }).length;
  } finally {
    for (const end of endings.reverse()) await end();
  }

  const shares = Object.entries(sharesMax).map(([load, max]) => {
    const name = `CPU time of a call with 1 MB of ${load}, as a multiple of NATS`;
    const [own, theirs] = ['ampmesh', 'nats'].map((one) => figures[`${one}.${load}.cpuMs`]);
    return theirs
      ? atMost(name, round(own! / theirs), max)
      : skippedGoal(name, `<= ${max}`, 'install nats-server');
  });
  return {
    bench: 'calls',
    machine: describeMachine(),
    figures: { ...figures, loadAverage: round(loadavg()[0]!) },
    goals: [...shares, atMost('files that the calls have left on both nodes', fileCount, 0)],
  };
}

/** Returns a function that starts the workers and callers of one load. */
async function startServers(folder: string, endings: Endings) {
  const near = await spawnNode({ name: 'near', data: join(folder, 'near'), mesh: 'large' });
  endings.push(near.kill);
  const far = await spawnNode({
    name: 'far',
    data: join(folder, 'far'),
    mesh: 'large',
    bootstrap: near.addresses,
  });
  endings.push(far.kill);
  const natsInit = { serverCount: 1, jetstream: false, config: 'max_payload: 8MB' } as const;
  const nats =
    (await findNatsVersion()) === undefined ? undefined : await spawnNats(join(folder, 'nats'), natsInit);
  endings.push(() => nats?.stop());

  return async (load: Load, parties: Endings) => {
    async function startWay(
      pids: readonly number[],
      ...addresses: LargePartyInit['address'][]
    ): Promise<Way> {
      const start = (isWorker: boolean) =>
        startParty(
          parties,
          process.execPath,
          program,
          JSON.stringify({ isWorker, load, address: addresses.at(isWorker ? -1 : 0) }),
        );
      const worker = await start(true);
      return { caller: await start(false), pids: [...pids, worker.pid] };
    }

    const nodes = [near, far].map(({ agentUrl, agentToken }) => ({ url: agentUrl, token: agentToken }));
    const ways = new Map([['ampmesh', await startWay([near.pid, far.pid], ...nodes)]]);
    return nats === undefined ? ways : ways.set('nats', await startWay(nats.pids, nats.url));
  };
}
