/** A task of a cluster's Slurm job. Its node keeps its data on the machine's own disk, and ends with the job. */
import { globSync, lstatSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { describeLostHost, type HostHealth, type HostOrder } from '../../apps/cluster/cluster-plan.ts';
import { JobFolder } from '../../apps/cluster/slurm/job-folder.ts';
import { graceMsOf, readTerminationGraceMs } from '../../apps/cluster/slurm/job-script.ts';
import { noticeSignal } from '../../apps/cluster/slurm/slurm.ts';
import { describeFailure } from '../../apps/host/backoff.ts';
import { machineName } from '../../node/local/home-folder.ts';
import { AmpError } from '../../protocol/errors.ts';
import { askService, awaitService, type PartStatus } from '../../server/service/service-client.ts';
import { up } from '../service/up.ts';
import { note } from '../terminal/screen.ts';
import { addParts, applyOrder, readHealth } from './cluster-host.ts';

/** The service sends no events. */
const reportMs = 3_000;
const startMs = 120_000;

export async function runTask(path: string): Promise<void> {
  const { SLURM_RESTART_COUNT: run = '0', SLURMD_NODENAME: host = machineName() } = process.env;
  const folder = new JobFolder(path);
  let last: HostHealth = { host, parts: [], faults: [] };

  function report(health: HostHealth): void {
    if (last.end !== undefined || isDeepStrictEqual(last, { ...health, host })) return;
    last = { ...health, host };
    folder.saveReport(Number(run), last);
  }

  const ending = Promise.withResolvers<number>();
  function stop(end: HostHealth['end'], graceMs: number): void {
    ending.resolve(graceMs);
    report({ ...last, faults: [], end });
  }

  try {
    const order = folder.readOrder();
    process.on(`SIG${noticeSignal}`, () => stop('notice', graceMsOf(order)));
    process.on('SIGTERM', () => stop('signal', readTerminationGraceMs()));

    const jobsFolder = enterTemporaryHome(host);
    const flags = { ...applyOrder(order, false), foreground: true, ending: ending.promise };
    const hide = [...(order.hide ?? []), jobsFolder];
    await Promise.race([up(order.link, flags, order.cluster), keepReporting({ ...order, hide }, report)]);
    process.exit();
  } catch (error) {
    report({ ...describeLostHost(host, describeFailure(error)), end: 'fault' });
    note(describeFailure(error));
    process.exit(1);
  }
}

/** Returns the folder that has the homes of all this user's tasks on the machine. */
function enterTemporaryHome(host: string): string {
  const uid = process.getuid!();
  const parent = join(tmpdir(), `ampmesh-jobs-${uid}`);
  mkdirSync(parent, { recursive: true, mode: 0o700 });
  if (lstatSync(parent).uid !== uid) {
    throw new AmpError('AMP-1502', `${parent} belongs to another user. Submit the job with another TMPDIR.`);
  }

  const prefix = `${process.env.SLURM_JOB_ID}-${host}-`;
  // An earlier run may have been killed before it could clean up.
  for (const old of globSync(`${prefix}*`, { cwd: parent })) {
    rmSync(join(parent, old), { recursive: true, force: true });
  }
  const home = mkdtempSync(join(parent, prefix));
  process.once('exit', () => rmSync(home, { recursive: true, force: true, maxRetries: 3 }));

  // The job inherits the shell of its submitter, whose variables describe the head's node.
  for (const name of ['AMPMESH_NODE', 'AMPMESH_DATA', 'AMPMESH_CONFIG', 'AMPMESH_NAME']) {
    delete process.env[name];
  }
  process.env.AMPMESH_HOME = home;
  return parent;
}

/** The agents start once a server has loaded or failed. Before that, their inputs would only spend their time. */
async function keepReporting(order: HostOrder, report: (health: HostHealth) => void): Promise<never> {
  await awaitService((status) => status?.node.httpUrl !== undefined, startMs);
  do {
    report(await readHealth({ judgesReplicas: true }));
  } while ((await askService())?.parts.some(isLoading) && (await sleep(reportMs, true)));

  const { faults } = await addParts(order);
  for (; ; await sleep(reportMs)) report(await readHealth({ faults, judgesReplicas: true }));
}

function isLoading({ kind, problem, servers = [] }: PartStatus): boolean {
  return kind === 'serve' && problem === undefined && servers.every(({ state }) => state === 'loading');
}
