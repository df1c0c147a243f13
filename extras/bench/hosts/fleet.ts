/** `bench fleet`: installs ampmesh on bare sshd hosts in network namespaces, and counts in their logs, against clush with grep. */
import assert from 'node:assert/strict';
import { execFile, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { loadavg, tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { medianOf } from '../../../analysis/statistics.ts';
import { commandFlags } from '../../../node/local/own-command.ts';
import { readPackageInfo } from '../../../node/package-info.ts';
import { atMost, type BenchReport, describeMachine, round, skippedGoal } from '../report.ts';
import { buildPackage } from './build-package.ts';
import { readTreeCpuSeconds } from './read-usage.ts';
import { errorText, writeLog } from './write-log.ts';

export interface FleetInit {
  readonly hostCount?: number;
  readonly logBytes?: number;
  readonly roundCount?: number;
  readonly settleMs?: number;
  readonly progress?: ((line: string) => void) | undefined;
}

type RunOnHead = (...words: string[]) => Promise<string>;

const goalName = 'time of a repeated count, as a share of clush with grep';
const tools = ['clush', 'ssh', '/usr/sbin/sshd', 'ip', 'unshare', 'nsenter'];
const namespaces = ['--net', '--uts', '--mount'];

export async function runFleetBench(init: FleetInit): Promise<BenchReport> {
  const report = { bench: 'fleet', machine: describeMachine() };
  const missing = tools.filter((tool) => spawnSync('sh', ['-c', `command -v ${tool}`]).status !== 0);
  if (process.getuid?.() !== 0) missing.push('root');
  if (missing.length > 0)
    return {
      ...report,
      figures: {},
      goals: [skippedGoal(goalName, '<= 1', `it needs ${missing.join(', ')}`)],
    };

  const { hostCount = 20 } = init;
  const hosts = Array.from({ length: hostCount }, (_, at) => `web${String(at + 1).padStart(2, '0')}`);
  const figures = await withSite(hostCount, (folder, run) => measure(folder, hosts, run, init));
  const ratio = figures['query.repeatedSeconds']! / figures['clush.repeatedSeconds']!;
  return { ...report, figures, goals: [atMost(goalName, round(ratio), 1)] };
}

async function measure(folder: string, hosts: readonly string[], run: RunOnHead, init: FleetInit) {
  const { logBytes = 10e6, roundCount = 5, settleMs = 30_000, progress } = init;
  const command = await buildPackage(readPackageInfo().root, join(folder, 'package'));
  const ampmesh: RunOnHead = (...words) => run(process.execPath, ...commandFlags(), command, ...words);
  const sshOptions = `-F ${join(folder, 'ssh.conf')}`;
  const seconds = new Map<string, number[]>();
  let expected = 0;

  function append(bytes: number): void {
    for (const [at, host] of hosts.entries())
      expected += writeLog(join(folder, host, 'log/app.log'), bytes, at);
  }

  async function time(name: string, act: () => Promise<string>): Promise<string> {
    const cpuBefore = readTreeCpuSeconds(process.pid);
    const startMs = performance.now();
    const output = await act();
    const wall = (performance.now() - startMs) / 1_000;
    const cpu = readTreeCpuSeconds(process.pid) - cpuBefore;

    seconds.set(name, [...(seconds.get(name) ?? []), wall]);
    seconds.set(`${name}Cpu`, [...(seconds.get(`${name}Cpu`) ?? []), cpu]);
    progress?.(`${name}: ${round(wall)} s, and ${round(cpu)} s of CPU time on all machines`);
    return output;
  }

  // Each prints one count for each host, at the end of a line.
  const grep = (options: string) =>
    run('clush', '-S', '-o', options, '-w', hosts.join(), `grep -c '${errorText}' /var/log/app.log`);
  const sql = `SELECT count(*) FROM lines WHERE contains(text, '${errorText}')`;
  const counters = {
    query: () => ampmesh('query', sql, '--owner', 'logs', '--csv', '--timeout', '4m'),
    clush: () => grep(sshOptions),
    clushMultiplexed: () => grep(`-F ${join(folder, 'multiplexed.conf')}`),
  };

  async function countAll(phase: string): Promise<void> {
    for (const [name, count] of Object.entries(counters)) {
      const counts = (await time(`${name}.${phase}`, count)).match(/\d+$/gm) ?? [];
      assert.equal(
        counts.map(Number).reduce((sum, one) => sum + one, 0),
        expected,
        `${name} counted wrongly`,
      );
    }
  }

  append(logBytes);
  await ampmesh('up', '--detach', '--set', 'embedder=builtin');
  // The hosts share this machine's cores, so only a few start at a time.
  const flags = ['--install', '--profile', 'linux-server', '--ssh', `ssh ${sshOptions}`, '--batch', '5'];
  const reportFault = (error: unknown) => progress?.(`The rollout has a fault, and is not timed. ${error}`);
  // On a busy machine, a slow batch stops the rollout. The counts show whether all hosts have started.
  await time('rollout', () => ampmesh('cluster', 'up', ...hosts, ...flags)).catch((error: unknown) => {
    reportFault(error);
    return ampmesh('cluster', 'up', '--batch', String(hosts.length)).catch(reportFault);
  });
  await sleep(settleMs);

  const load = loadavg()[0]!;
  await countAll('first');
  for (let at = 0; at < roundCount; at += 1) await countAll('repeated');
  for (let at = 0; at < Math.ceil(roundCount / 2); at += 1) {
    append(logBytes / 1_000);
    await countAll('appended');
  }

  const figures: Record<string, number> = { hostCount: hosts.length, load };
  for (const [name, all] of seconds) figures[`${name}Seconds`] = round(medianOf(all));
  return figures;
}

async function withSite<Result>(
  hostCount: number,
  use: (folder: string, run: RunOnHead) => Promise<Result>,
): Promise<Result> {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-fleet-'));
  const script = fileURLToPath(new URL('ssh-site.sh', import.meta.url));
  const words = [
    ...namespaces,
    '--pid',
    '--mount-proc',
    '--kill-child',
    'sh',
    script,
    folder,
    String(hostCount),
  ];
  const site = spawn('unshare', words, { stdio: ['pipe', 'pipe', 'inherit'] });
  const ended = once(site, 'exit');

  const enter = [...namespaces, `--pid=/proc/${site.pid}/ns/pid_for_children`, `--target=${site.pid}`];
  const env = { PATH: process.env.PATH, HOME: join(folder, 'head') };
  const run: RunOnHead = (...command) =>
    promisify(execFile)('nsenter', [...enter, ...command], { env }).then(
      ({ stdout }) => stdout,
      (cause) => Promise.reject(new Error(`${cause.message}${cause.stdout}`, { cause })),
    );

  try {
    mkdirSync(env.HOME);
    await Promise.race([once(site.stdout, 'data'), ended]);
    assert.equal(site.exitCode, null, 'The hosts did not start.');
    return await use(folder, run);
  } finally {
    site.stdin.end();
    await ended;
    rmSync(folder, { recursive: true, force: true });
  }
}
