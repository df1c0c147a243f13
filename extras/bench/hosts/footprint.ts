/**
 * `bench footprint`: what a host with 20 logs costs, against another release and node-exporter. Each host is a real service,
 * built as it is published, in a mesh with an asker of its own release.
 */
import { execFile, spawn, spawnSync } from 'node:child_process';
import { appendFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { parse, stringify } from 'yaml';
import { fetchModelFiles } from '../../../node/adapters/embedders/model-files.ts';
import { sentenceModels } from '../../../node/adapters/embedders/sentence-model.ts';
import { homeFolder } from '../../../node/local/home-folder.ts';
import { commandFlags } from '../../../node/local/own-command.ts';
import { readPackageInfo } from '../../../node/package-info.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { tryPort } from '../../../server/joined-mesh.ts';
import { atLeast, atMost, type BenchReport, describeMachine, round, skippedGoal } from '../report.ts';
import { buildPackage } from './build-package.ts';
import { listProcessTree, readProc, readUsage } from './read-usage.ts';
import { writeLog } from './write-log.ts';

export interface FootprintInit {
  readonly release?: string | undefined;
  readonly logCount?: number;
  /** By default, long enough for an idle embedding model to end, and for V8 to return the memory of the start. */
  readonly settleMs?: number;
  readonly progress?: ((line: string) => void) | undefined;
}

interface Stage {
  readonly folder: string;
  readonly model: string;
  readonly parts: object;
  readonly endings: (() => unknown)[];
}

type Host = Awaited<ReturnType<typeof startHost>>;
type Figures = Record<string, number>;

const logBytes = 600_000;
const orders = ['ord-771204', 'ord-771305', 'ord-771406'];
const exporter = 'prometheus-node-exporter';
const scrapeMs = 15_000;
const goals = [
  ['memory when idle', 'idleMb', 0.6],
  ['memory when asked', 'askedMb', 0.25],
  ['CPU time of the first question', 'question1CpuSeconds', 0.25],
] as const;

export async function runFootprintBench(init: FootprintInit): Promise<BenchReport> {
  if (process.platform !== 'linux') throw new AmpError('AMP-1502', 'This benchmark needs Linux.');
  const model = await fetchModelFiles(sentenceModels.auto, { home: homeFolder() });
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-footprint-'));
  const stage: Stage = { folder, model, parts: writeLogs(folder, init.logCount ?? 20), endings: [] };

  try {
    const figures = await measure(stage, init);
    return {
      bench: 'footprint',
      machine: describeMachine(),
      figures,
      goals: [
        atLeast('right answers', figures['lowMemory.rightCount']!, orders.length),
        ...goals.map(([what, figure, bound]) => {
          const name = `${what} with lowMemory, as a share of the other release`;
          if (init.release === undefined) return skippedGoal(name, `<= ${bound}`, 'no --release');
          return atMost(name, round(figures[`lowMemory.${figure}`]! / figures[`release.${figure}`]!), bound);
        }),
      ],
    };
  } finally {
    await Promise.allSettled(stage.endings.map((end) => end()));
    rmSync(folder, { recursive: true, force: true });
  }
}

async function measure(
  stage: Stage,
  { release, settleMs = 150_000, progress }: FootprintInit,
): Promise<Figures> {
  const figures: Figures = {};
  function record(name: string, own: Figures): void {
    progress?.(`${name}: ${JSON.stringify(own)}`);
    for (const [figure, value] of Object.entries(own)) figures[`${name}.${figure}`] = round(value);
  }

  progress?.('Starting the hosts.');
  const own = await buildPackage(readPackageInfo().root, join(stage.folder, 'own'));
  const other = release && (await buildPackage(resolve(release), join(stage.folder, 'other')));
  const hosts = [
    ...(other ? [await startHost(stage, 'release', other, {})] : []),
    await startHost(stage, 'default', own, {}),
    await startHost(stage, 'lowMemory', own, { lowMemory: true }),
  ];
  const idlers = [...hosts, ...(await startExporter(stage))];

  progress?.('Waiting until they are idle.');
  const idleMs = settleMs / 5;
  await sleep(settleMs);
  const before = idlers.map(({ pid }) => readUsage(listProcessTree(pid)));
  await sleep(idleMs);
  for (const [at, { name, pid }] of idlers.entries()) {
    const { megabytes, cpuSeconds } = readUsage(listProcessTree(pid));
    const idleCpuPercent = (100 * (cpuSeconds - before[at]!.cpuSeconds)) / (idleMs / 1_000);
    record(name, { idleMb: megabytes, idleCpuPercent });
  }

  progress?.('Asking.');
  for (const host of hosts) record(host.name, await measureQuestions(host));
  record('lowMemory', await measureQuery(hosts.at(-1)!));
  return figures;
}

async function measureQuestions({ pid, ask }: Host): Promise<Figures> {
  const figures: Figures = {};
  for (const [at, order] of orders.entries()) {
    const before = readUsage(listProcessTree(pid));
    // On a busy machine, a question may time out. It has still cost its host.
    const answer = await ask('ask', `What happened to ${order}?`).catch(String);
    figures.rightCount = (figures.rightCount ?? 0) + Number(answer.includes('card declined'));
    const { megabytes, cpuSeconds } = readUsage(listProcessTree(pid));
    figures[`question${at + 1}CpuSeconds`] = cpuSeconds - before.cpuSeconds;
    figures.askedMb = Math.max(figures.askedMb ?? 0, megabytes);
  }
  return { ...figures, askedProcessCount: listProcessTree(pid).length };
}

async function measureQuery({ pid, ask }: Host): Promise<Figures> {
  const before = readUsage(listProcessTree(pid));
  await ask('query', 'SELECT count(*) FROM lines', '--timeout', '4m');

  const pids = listProcessTree(pid);
  const all = readUsage(pids);
  const worker = readUsage(pids.filter((one) => readProc(one, 'cmdline').includes('sql-worker')));
  return {
    queriedMb: all.megabytes,
    queryCpuSeconds: all.cpuSeconds - before.cpuSeconds,
    sqlWorkerMb: worker.megabytes,
    sqlWorkerCpuSeconds: worker.cpuSeconds,
  };
}

/** Returns the parts that share them. */
function writeLogs(folder: string, count: number): object {
  const names = Array.from({ length: count }, (_, at) => `log${at}`);
  for (const [at, name] of names.entries()) writeLog(join(folder, name, 'app.log'), logBytes, at);
  for (const order of orders)
    appendFileSync(
      join(folder, names[0]!, 'app.log'),
      `2026-03-10T16:01:00.000Z ERROR ${order} card declined\n`,
    );
  return Object.fromEntries(names.map((name) => [name, { folder: join(folder, name), include: ['logs'] }]));
}

async function startHost(stage: Stage, name: string, command: string, fields: object) {
  async function startMachine(role: string, ...flags: string[]) {
    const home = join(stage.folder, `${name}-${role}`);
    const env = {
      PATH: process.env.PATH,
      HOME: home,
      AMPMESH_EMBEDDER_MODELS_FOLDER: stage.model,
      AMPMESH_MODEL_URLS: '',
    };
    const run = async (...words: string[]) =>
      (
        await promisify(execFile)(process.execPath, [...commandFlags(), command, ...words], {
          cwd: home,
          env,
        })
      ).stdout;

    mkdirSync(home);
    stage.endings.push(() => run('down'));
    await run(
      'up',
      ...flags,
      '--name',
      role,
      '--detach',
      '--address',
      `127.0.0.1:${await tryPort(0)}`,
      '--set',
      'port=0',
    );
    return { run, file: join(home, '.ampmesh/service.yaml') };
  }

  const asker = await startMachine('asker');
  const { run, file } = await startMachine(
    'host',
    (await asker.run('invite', '--trusted')).trim(),
    '--set',
    'neverKeeper=true',
  );
  const pid: number = JSON.parse(await run('status', '--json')).service.pid;
  writeFileSync(file, stringify({ ...parse(readFileSync(file, 'utf8')), ...fields, parts: stage.parts }));
  return { name, pid, ask: asker.run };
}

/** Resolves with no process if it is not installed. */
async function startExporter({ endings }: Stage) {
  if (spawnSync(exporter, ['--version']).status !== 0) return [];
  const address = `127.0.0.1:${await tryPort(0)}`;
  const child = spawn(exporter, [`--web.listen-address=${address}`], { stdio: 'ignore' });
  const scrape = () =>
    fetch(`http://${address}/metrics`)
      .then((reply) => reply.text())
      .catch((error: unknown) => process.emitWarning(`${exporter} was not scraped: ${error}`));

  const timer = setInterval(scrape, scrapeMs);
  endings.push(
    () => clearInterval(timer),
    () => child.kill(),
  );
  return [{ name: 'nodeExporter', pid: child.pid! }];
}
