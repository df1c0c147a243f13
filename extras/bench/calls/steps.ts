/**
 * `bench calls --part steps`: calls with a key on one node. Runs of ten steps take turns with Restate, and calls without
 * steps with another release. Both servers flush each step to disk before the handler continues.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { loadavg, tmpdir } from 'node:os';
import { extname, join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { medianOf } from '../../../analysis/statistics.ts';
import { findFreePorts } from '../../../node/local/spawn-nats.ts';
import { spawnNode } from '../../../node/local/spawn-node.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { listReleases } from '../lookup-mesh.ts';
import { atLeast, atMost, type BenchReport, describeMachine, round, skippedGoal } from '../report.ts';
import {
  type Endings,
  measureRound,
  type Round,
  requireLoopbackOnly,
  startParty,
  type Way,
} from './parties.ts';
import type { StepsPartyInit } from './steps-party.ts';

export interface StepsBenchInit {
  readonly release?: string | undefined;
  /** A folder in which `@restatedev/restate-server` and `@restatedev/restate-sdk` are installed. */
  readonly data?: string | undefined;
  readonly roundCount?: number;
  /** The calls without steps of one round, singly. */
  readonly roundSize?: number;
  readonly progress?: ((line: string) => void) | undefined;
}

const stepCount = 10;
const concurrencies = [64, 1];
const startMsMax = 60_000;
const program = fileURLToPath(new URL(`steps-party${extname(import.meta.url)}`, import.meta.url));

const start = (endings: Endings, init: StepsPartyInit) =>
  startParty(endings, process.execPath, program, JSON.stringify(init));

export async function runStepsBench(init: StepsBenchInit): Promise<BenchReport> {
  const { release, data, roundCount = 5, roundSize = 150, progress } = init;
  if (data !== undefined) requireLoopbackOnly('Restate');

  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-bench-'));
  const endings: Endings = [() => rmSync(folder, { recursive: true, force: true, maxRetries: 3 })];
  const figures: Record<string, number> = {};

  /** The figures are for each step, or for each call if it has none. */
  async function compare(ways: Record<string, Way>, unitsPerCall: number): Promise<void> {
    for (const concurrency of concurrencies) {
      const count = Math.ceil((roundSize * (concurrency === 1 ? 1 : 12)) / unitsPerCall);
      const rounds: (Round & { readonly name: string })[] = [];

      for (let at = -1; at < roundCount; at++)
        for (const [name, way] of Object.entries(ways)) {
          progress?.(`${name}, ${concurrency} at once, ${at < 0 ? 'warming up' : `round ${at + 1}`}`);
          const result = await measureRound(way, count, concurrency);
          if (at >= 0) rounds.push({ name, ...result });
        }

      for (const [name, own] of Map.groupBy(rounds, (one) => `${one.name}.at${concurrency}`)) {
        figures[`${name}.perSecond`] = round(unitsPerCall * medianOf(own.map(({ perSecond }) => perSecond)));
        figures[`${name}.cpuMs`] = round(medianOf(own.map(({ cpuMs }) => cpuMs)) / unitsPerCall);
      }
    }
    for (const end of endings.splice(1).reverse()) await end();
  }

  try {
    if (data !== undefined || release === undefined) {
      const restate = data && { restate: await startRestate(endings, folder, data) };
      await compare(
        { steps: await startMesh(endings, join(folder, 'steps'), stepCount), ...restate },
        stepCount,
      );
    }
    if (release !== undefined) {
      const plain = await startMesh(endings, join(folder, 'plain'), 0);
      await compare({ plain, release: await startMesh(endings, join(folder, 'release'), 0, release) }, 1);
    }
  } finally {
    for (const end of endings.reverse()) await end();
  }

  const goals = concurrencies.flatMap((at) => {
    const ratio = (own: string, other: string, figure: string) =>
      round(figures[`${own}.at${at}.${figure}`]! / figures[`${other}.at${at}.${figure}`]!);
    const rate = `Steps per second with ${at} at once, as a multiple of Restate`;
    const cost = `CPU time of a call without steps with ${at} at once, as a share of the other release`;
    return [
      data
        ? atLeast(rate, ratio('steps', 'restate', 'perSecond'), 1)
        : skippedGoal(rate, '>= 1', 'no --data was given'),
      release
        ? atMost(cost, ratio('plain', 'release', 'cpuMs'), 1)
        : skippedGoal(cost, '<= 1', 'no --release was given'),
    ];
  });
  return {
    bench: 'calls',
    machine: describeMachine(),
    figures: { ...figures, loadAverage: round(loadavg()[0]!) },
    goals,
  };
}

async function startMesh(endings: Endings, data: string, count: number, release?: string): Promise<Way> {
  const { command } = (await listReleases(release)).at(-1)!;
  const node = await spawnNode({ command, name: 'n0', data, mesh: 'steps', bootstrap: [] });
  endings.push(node.kill);

  const shared = { node: { url: node.agentUrl, token: node.agentToken }, stepCount: count, release };
  const [worker, caller] = await Promise.all([
    start(endings, { role: 'worker', ...shared }),
    start(endings, { role: 'caller', ...shared }),
  ]);
  return { caller, pids: [node.pid, worker.pid] };
}

async function startRestate(endings: Endings, folder: string, installed: string): Promise<Way> {
  const [peers, admin, ingress] = (await findFreePorts(3)).map((port) => `127.0.0.1:${port}`);
  const binary = resolve(
    installed,
    `node_modules/@restatedev/restate-server-${process.platform}-${process.arch}/bin/restate-server`,
  );
  const env = {
    RESTATE_BASE_DIR: join(folder, 'restate'),
    RESTATE_DISABLE_TELEMETRY: 'true',
    RESTATE_LOG_FILTER: 'error',
    RESTATE_LISTEN_MODE: 'tcp',
    RESTATE_ADVERTISED_HOST: '127.0.0.1',
    RESTATE_BIND_ADDRESS: peers,
    RESTATE_ADMIN__BIND_ADDRESS: admin,
    RESTATE_INGRESS__BIND_ADDRESS: ingress,
    // One log, as in ampmesh, so that concurrent steps share a flush.
    RESTATE_DEFAULT_NUM_PARTITIONS: '1',
  };
  const server = spawn(binary, [], { env, stdio: ['ignore', 'ignore', 'inherit'] });
  await once(server, 'spawn');
  endings.push(() => server.kill('SIGKILL'));

  const worker = await start(endings, { role: 'restate-worker', folder: installed, stepCount });
  await postUntilAccepted(`http://${admin}/deployments`, { uri: worker.address });
  await postUntilAccepted(`http://${ingress}/runs/first/run`, {});
  return {
    caller: await start(endings, { role: 'restate-caller', url: `http://${ingress}`, stepCount }),
    pids: [server.pid!, worker.pid],
  };
}

async function postUntilAccepted(url: string, body: object): Promise<void> {
  const init = {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  };

  for (const untilMs = Date.now() + startMsMax; Date.now() < untilMs; await sleep(500)) {
    const [sent] = await Promise.allSettled([fetch(url, init)]);
    if (sent.status === 'fulfilled' && sent.value.ok) return;
  }
  throw new AmpError('AMP-1503', `Restate does not answer at ${url}.`);
}
