/** A run of shards on three real nodes, with `kill -9` of its feeder, of a runner and of a worker. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished } from 'vitest';
import { openRuns, type RunShown } from '../../../apps/runs/index.ts';
import type { NodeProcess } from '../../../node/local/spawn-node.ts';
import { flowsQueue } from '../../../protocol/queue/requests.ts';
import { openOffice } from '../batches/office.ts';
import { connectOperator, listIds, listParts, readPart, writeRows } from './run-files.ts';

export interface KillTrial {
  readonly skill: 'double' | 'ponder';
  readonly count: number;
  readonly shardSize: number;
  readonly concurrency: number;
  /** The share of the inputs that is done before the last kill. @default 0.55 */
  readonly killsEndAt?: number;
}

/** Sizes are in MiB. */
export interface Sample {
  readonly seconds: number;
  readonly doneCount: number;
  readonly showMs: number;
  readonly memory: Readonly<Record<string, number | undefined>>;
  readonly disks: readonly number[];
}

const fileCount = 4;
const sampleCount = 100;

function readMemory(pid: number | undefined): number | undefined {
  const { stdout } = spawnSync('ps', ['-o', 'rss=', '-p', String(pid)], { encoding: 'utf8' });
  return Math.round(Number(stdout) / 1024) || undefined;
}

function readDisk(folder: string): number {
  const { stdout } = spawnSync('du', ['-sm', folder], { encoding: 'utf8' });
  return Number.parseInt(stdout, 10);
}

async function hasAgent({ httpUrl, token }: NodeProcess, agent: string): Promise<boolean> {
  const response = await fetch(`${httpUrl}/agents`, { headers: { authorization: `Bearer ${token}` } });
  const agents: { did: string; isHere: boolean }[] = await response.json();
  return agents.some(({ did, isHere }) => did === agent && isHere);
}

export async function runThroughKills(
  { skill, count, shardSize, concurrency, killsEndAt = 0.55 }: KillTrial,
  onSample?: (sample: Sample) => void,
) {
  const office = await openOffice(3, 'raft', { slotCount: concurrency });
  onTestFinished(office.stop);
  const { mesh, provider } = office;
  const out = join(office.folder, 'out');
  for (const file of listIds(fileCount, 0)) {
    writeRows(
      join(office.folder, `in/${file}.jsonl`),
      listIds(count / fileCount, 1 + (file * count) / fileCount),
    );
  }

  // A home has one key for each name, and a second process with that key would replace the first.
  const startWorker = (home: string) =>
    office.startWorker({ AMPMESH_HOME: join(office.folder, home) }, '', import.meta.dirname);
  const workers = [await startWorker('killed'), await startWorker('lasting')];
  const budget = skill === 'ponder' ? 0.8 * count : undefined;
  const line = `call ${skill} --each in --name large --out out --shard-size ${shardSize} --concurrency ${concurrency}`;
  const words = `${line}${budget ? ` --budget calls=${budget}` : ''}`.split(' ');
  let feeder = office.begin(words);

  const watcher = await connectOperator(office);
  const runs = openRuns(watcher, { timeoutMs: Infinity });
  const queue = watcher.queue(flowsQueue, { timeoutMs: Infinity });
  const samples: Sample[] = [];
  const startedAt = Date.now();
  let id: string | undefined;

  async function look(): Promise<number> {
    await sleep(Math.min(2_000, count / 5));
    id ??= (await runs.list(['batch']))[0]?.id;
    if (id === undefined) return 0;

    const askedAt = performance.now();
    const { counts } = ((await runs.show(id)) as RunShown & { kind: 'batch' }).batch;
    const showMs = Math.round(performance.now() - askedAt);
    if (onSample !== undefined && counts.done >= (samples.length * count) / sampleCount) {
      const processes = {
        feeder: feeder.child,
        worker: workers[1]!,
        ...Object.fromEntries(mesh.nodes.entries()),
      };
      const memory = Object.fromEntries(
        Object.entries(processes).map(([name, { pid }]) => [name, readMemory(pid)]),
      );
      const disks = mesh.nodes.map(({ name }) => readDisk(join(office.folder, name)));
      samples.push({
        seconds: Math.round((Date.now() - startedAt) / 1_000),
        doneCount: counts.done,
        showMs,
        memory,
        disks,
      });
      onSample(samples.at(-1)!);
    }
    return counts.done;
  }

  const isFeeding = () => feeder.child.exitCode === null;
  async function untilDone(share: number): Promise<void> {
    while ((await look()) < share * count) {
      if (!isFeeding()) throw new Error((await feeder.ended).stderr);
    }
  }
  async function untilExit(code: number): Promise<void> {
    while (isFeeding()) await look();
    const ended = await feeder.ended;
    expect(ended.code, ended.stderr).toBe(code);
  }

  /** The first node has the workers, the feeder and the model's ledger. */
  async function findRunner(): Promise<number> {
    for (;;) {
      for await (const { lease, stage, progress } of queue.list('working')) {
        const at = (await Promise.all(mesh.nodes.map((node) => hasAgent(node, lease!.worker)))).indexOf(true);
        if (stage === 'batch' && at > 0 && (progress as { window?: number } | undefined)?.window) return at;
      }
      await untilDone(0);
      if (!isFeeding()) throw new Error('No shard has run on another node.');
    }
  }

  await untilDone(0.2 * killsEndAt);
  feeder.child.kill('SIGKILL');
  feeder = office.begin(words);

  await untilDone(0.45 * killsEndAt);
  const runner = await findRunner();
  await mesh.nodes[runner]!.kill();
  await mesh.restart(runner);

  await untilDone(0.7 * killsEndAt);
  expect(workers[0]!.kill('SIGKILL')).toBe(true);
  await startWorker('killed');

  await untilDone(killsEndAt);
  feeder.child.kill('SIGKILL');
  feeder = office.begin(words);

  if (budget !== undefined) {
    await untilExit(6);
    expect(provider.calls.length).toBeLessThanOrEqual(budget);
    feeder = office.begin(['run', 'retry', 'large', '--budget', `calls=${2 * count}`]);
  }
  await untilExit(0);
  await look();

  let next = 1;
  for (const path of listParts(out)) {
    const rows = readPart(path).map(({ number, input, output }) => `${number} ${input.id} ${output.twice}`);
    expect(rows.join()).toBe(
      listIds(rows.length, next)
        .map((id) => `${id} ${id} ${2 * id}`)
        .join(),
    );
    next += rows.length;
  }
  expect(next - 1).toBe(count);

  const billedCount = (await runs.bill(id!))?.calls ?? 0;
  expect(billedCount).toBe(provider.calls.length);
  return { samples, billedCount, seconds: (Date.now() - startedAt) / 1_000 };
}
