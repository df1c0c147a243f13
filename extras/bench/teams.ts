/**
 * `bench teams`: what a vote and a coalition cost, beside the plain calls that would do their work. A requester and three
 * workers in this process each have a real node of a closed mesh. The ways take turns, also with another release.
 */
import assert from 'node:assert';
import { generateKeyPairSync, sign, verify } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { loadavg, tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { medianOf } from '../../analysis/statistics.ts';
import type { RunningAgent } from '../../client.ts';
import { type NodeProcess, spawnNode } from '../../node/local/spawn-node.ts';
import type { Endings } from './parties.ts';
import { listReleases, type Release } from './releases.ts';
import { atMost, type BenchReport, describeMachine, readCpuMs, readWrittenBytes, round } from './report.ts';

export interface TeamsBenchInit {
  /** A clone of another release with its dependencies, or its installed package. */
  readonly release?: string | undefined;
  readonly roundCount?: number;
  /** The votes or coalitions of one round. */
  readonly roundSize?: number;
  /** The wait after a round for the work that follows it, such as shared outcomes. */
  readonly settleMs?: number;
  readonly progress?: ((line: string) => void) | undefined;
}

type Way = (text: string) => Promise<void>;

interface Team {
  readonly ways: Readonly<Record<string, Way>>;
  readonly pids: readonly number[];
}

/** Each way that has a baseline, with that. */
const baselines = {
  vote: 'signedCalls',
  bftVote: 'signedCalls',
  coalition1: 'calls1',
  coalition8: 'calls8',
} as const;
const workers = ['drone', 'rover', 'mast'];

export async function runTeamsBench(init: TeamsBenchInit): Promise<BenchReport> {
  const { roundCount = 3, roundSize = 100, settleMs = 3_500, progress } = init;
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-bench-'));
  const endings: Endings = [() => rmSync(folder, { recursive: true, force: true, maxRetries: 3 })];
  const samples = new Map<string, number[]>();

  try {
    const teams = new Map<string, Team>();
    for (const [at, release] of (await listReleases(init.release)).entries()) {
      teams.set(at === 0 ? '' : 'release.', await startTeam(release, join(folder, `${at}`), endings));
    }

    for (let at = 0; at <= roundCount; at++) {
      progress?.(at === 0 ? 'warming up' : `round ${at} of ${roundCount}`);
      for (const [prefix, { ways, pids }] of teams) {
        for (const [name, way] of Object.entries(ways)) {
          const cost = await measure(way, pids, roundSize, settleMs);
          for (const [figure, value] of at === 0 ? [] : Object.entries(cost)) {
            samples.getOrInsert(`${prefix}${name}.${figure}`, []).push(value);
          }
        }
      }
    }
  } finally {
    for (const end of endings.reverse()) await end();
  }

  const figures = Object.fromEntries([...samples].map(([name, values]) => [name, round(medianOf(values))]));
  for (const prefix of init.release === undefined ? [''] : ['', 'release.']) {
    for (const [name, baseline] of Object.entries(baselines)) {
      const baselineMs = figures[`${prefix}${baseline}.cpuMs`]!;
      figures[`${prefix}${name}.ratio`] = round(figures[`${prefix}${name}.cpuMs`]! / (baselineMs || 1));
    }
  }

  return {
    bench: 'teams',
    machine: describeMachine(),
    figures: { ...figures, loadAverage: round(loadavg()[0]!) },
    goals: [
      // No profile shows a way to halve a vote's cost, so these guard it with a margin of a third.
      atMost('CPU time of a vote of three, against three signed calls', figures['vote.ratio']!, 6),
      atMost('kB that this vote sends and stores', figures['vote.kB']!, 620),
      atMost('CPU time of a coalition of eight parts, against its calls', figures['coalition8.ratio']!, 2),
      atMost('kB that this coalition sends and stores', figures['coalition8.kB']!, 260),
    ],
  };
}

async function measure(way: Way, pids: readonly number[], count: number, settleMs: number) {
  const cpuBeforeMs = readCpuMs(pids);
  const bytesBefore = readWrittenBytes(pids);
  for (let at = 0; at < count; at++) await way(`Water plot ${at} at ${Date.now()}?`);
  await sleep(settleMs);

  return {
    cpuMs: (readCpuMs(pids) - cpuBeforeMs) / count,
    kB: (readWrittenBytes(pids) - bytesBefore) / count / 1e3,
  };
}

async function startTeam({ client, command }: Release, folder: string, endings: Endings): Promise<Team> {
  const { privateKey, publicKey } = generateKeyPairSync('ed25519');
  const probe = client.defineSkill({ name: 'probe', description: 'Measures soil moisture', readOnly: true });
  const attest = client.defineSkill({ name: 'attest', description: 'Signs an opinion', readOnly: true });
  const skills = [
    probe.handle(() => 'dry'),
    attest.handle((text) => sign(null, Buffer.from(text), privateKey).toString('base64')),
  ];
  const nodes: NodeProcess[] = [];

  async function start(name: string, ownSkills = skills): Promise<RunningAgent> {
    const bootstrap = nodes.flatMap(({ addresses }) => addresses);
    const node = await spawnNode({ command, name, data: join(folder, name), mesh: 'teams', bootstrap });
    nodes.push(node);
    endings.push(node.kill);

    const address = { url: node.agentUrl, token: node.agentToken };
    const [agent] = await client.startAgents(
      [client.defineAgent({ name, skills: ownSkills, onBallot: () => 'yes' })],
      { connect: async () => ({ key: await client.createAgentKey(), nodes: [address] }) },
    );
    endings.push(() => agent!.stop(0));
    return agent!;
  }

  for (const name of workers) await start(name);
  const grower = await start('grower', []);
  await grower.find(probe.description, { count: workers.length });

  async function callSigned(text: string, to: string): Promise<void> {
    const signature = Buffer.from(await grower.call(attest, text, { to }), 'base64');
    assert(verify(null, Buffer.from(text), publicKey, signature), 'A signature is wrong.');
  }

  async function vote(question: string, rule: 'majority' | 'byzantine', voters: readonly string[]) {
    const { outcome, reason } = await grower.decide({ question, options: ['yes', 'no'], voters, rule });
    assert(outcome === 'yes', `A ${rule} vote has failed: ${reason}.`);
  }

  async function callForParts(text: string, length: number): Promise<void> {
    await Promise.all(workers.map((to) => grower.call(probe, 'bid', { to })));
    await Promise.all(Array.from({ length }, (_, at) => grower.call(probe, text, { to: workers[at % 3]! })));
  }

  async function formCoalition(goal: string, length: number): Promise<void> {
    const parts = Array.from({ length }, (_, at) => [`part${at}`, probe.with(goal)]);
    await grower.formCoalition({ goal, parts: Object.fromEntries(parts) });
  }

  return {
    pids: [process.pid, ...nodes.map(({ pid }) => pid)],
    ways: {
      signedCalls: async (text) => void (await Promise.all(workers.map((to) => callSigned(text, to)))),
      vote: (text) => vote(text, 'majority', workers),
      bftVote: (text) => vote(text, 'byzantine', [...workers, 'grower']),
      calls1: (text) => callForParts(text, 1),
      coalition1: (text) => formCoalition(text, 1),
      calls8: (text) => callForParts(text, 8),
      coalition8: (text) => formCoalition(text, 8),
    },
  };
}
