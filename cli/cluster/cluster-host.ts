/** One host's side of `ampmesh cluster`: joins the mesh, adds the parts, and reports its health. */

import { existsSync, globSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { json as readJson } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { readPassLink } from '../../apps/deploy/plan/pass.ts';
import { describeFailure } from '../../apps/host/backoff.ts';
import { languageOf } from '../../apps/launch/host/host-protocol.ts';
import type { Problem } from '../../node/adapters/peers/index.ts';
import { machineName } from '../../node/local/home-folder.ts';
import { accessOf, listLocalNodes } from '../../node/local/local-nodes.ts';
import { readView } from '../../node/local/node-client.ts';
import { ownProgram } from '../../node/local/own-command.ts';
import { writePrivateFile } from '../../node/local/private-file.ts';
import { ownsSharedFolder } from '../../node/local/shared-home.ts';
import { AmpError } from '../../protocol/errors.ts';
import { findServiceManager } from '../../server/service/autostart.ts';
import { listProfileParts } from '../../server/service/profile/applied-profiles.ts';
import { askService, awaitService, listServiceFaults } from '../../server/service/service-client.ts';
import { json, note, print } from '../terminal/screen.ts';
import {
  describeLostHost,
  type HostHealth,
  type HostOrder,
  healthField,
  hostOrderSchema,
} from './cluster-plan.ts';
import { selectRelease } from './install/installed-releases.ts';

const reportMs = 5_000;
const startMs = 120_000;

export async function actAsHost(action: 'up' | 'status' | 'down' | 'task', folder = ''): Promise<void> {
  if (action === 'task') return runTask(folder);
  const report = (health: HostHealth) => print('', json({ [healthField]: health }));
  try {
    if (action === 'status') return report(addWarning(await readHealth()));
    const { up } = await import('../service/up.ts');
    if (action === 'down') {
      const { warnings } = await (await import('../service/retire.ts')).retireAndStop();
      return report({ host: machineName(), parts: [], faults: [], warnings });
    }
    const order = hostOrderSchema.parse(await readJson(process.stdin));
    if (order.head === machineName() && ownsSharedFolder()) {
      throw new AmpError(
        'AMP-1502',
        'This is the machine that manages the cluster. Use "ampmesh add" on it.',
      );
    }
    refuseLostProfile(order);
    const flags = { ...applyOrder(order, true), perHost: !ownsSharedFolder() };
    const applied = await up(order.link, flags, order.cluster).finally(() => recordRelease(order));
    report({
      ...addWarning(await readHealth(await addParts(order)), applied?.skipped),
      changes: applied?.changes,
      ...(lacksAgents(order) && { lacksAgents: true }),
    });
  } catch (error) {
    report(describeLostHost(machineName(), describeFailure(error)));
  }
}

/** Another machine may have started the cluster, and keeps its options. @throws AmpError AMP-1502 */
function refuseLostProfile({ cluster }: HostOrder): void {
  const parts = cluster?.lacksProfile ? listProfileParts(`cluster-${cluster.name}`) : [];
  if (parts.length > 0) {
    throw new AmpError(
      'AMP-1502',
      `Without its profile, this host would lose ${parts.join(', ')}. Add --profile.`,
    );
  }
}

/** A release counts once the service runs it, even if its node fails. The next rollout then checks this host first. */
async function recordRelease({ release }: HostOrder): Promise<void> {
  if (release !== undefined && isDeepStrictEqual((await askService())?.program, ownProgram())) {
    selectRelease(release);
  }
}

/** @param isPermanent false for the nodes of a Slurm job, which lose their data with it */
function applyOrder({ env, set, cluster }: HostOrder, isPermanent: boolean) {
  Object.assign(process.env, env);
  const defaults = Object.entries(
    isPermanent ? { neverKeeper: false } : { neverKeeper: true, ephemeral: true },
  )
    .filter(([name]) => cluster?.profile.node[name] === undefined)
    .map(([name, value]) => `${name}=${value}`);
  return { env: Object.keys(env), set: [...defaults, ...set], json: true };
}

const lacksAgents = ({ agents, isDeployed }: HostOrder) =>
  agents !== undefined && !isDeployed && listAgentFiles(agents).length === 0;

/** Returns what could not be added. */
async function addParts(order: HostOrder): Promise<string[]> {
  const { agents, isDeployed, add: targets, pass } = order;
  const { add, remove } = await import('../service/add.ts');
  const faults = lacksAgents(order) ? [`${agents} has no agent file on this host.`] : [];
  const addFault = (error: unknown) => faults.push(describeFailure(error));
  for (const { name, kind, target } of faults.length === 0 ? ((await askService())?.parts ?? []) : []) {
    if (kind === 'agent' && dirname(target) === agents && (isDeployed || !existsSync(target))) {
      await remove(name);
    }
  }
  // The head has asked for `--open`, if the mesh has people.
  for (const target of [...listAgentFiles(isDeployed ? undefined : agents), ...targets]) {
    await add(target, {
      env: languageOf(target) ? Object.keys(order.env) : [],
      open: true,
      json: true,
    }).catch(addFault);
  }
  if (pass !== undefined) {
    await (await import('../deploy/manage-hosts.ts')).allowLink(readPassLink(pass)).catch(addFault);
  }
  return faults;
}

export function listAgentFiles(folder: string | undefined): readonly string[] {
  return folder === undefined
    ? []
    : globSync('*.{yaml,yml}', { cwd: folder })
        .sort()
        .map((name) => join(folder, name));
}

async function readHealth(faults: readonly string[] = []): Promise<HostHealth> {
  const service = await askService();
  const node = listLocalNodes().find(({ pid }) => pid === service?.node.pid);
  type Status = Pick<HostHealth, 'did' | 'embeddingSpace'> & { problems: readonly Problem[] };
  const status =
    node && (await readView<Status>(accessOf(node, 'operator', undefined), '/status').catch(() => undefined));
  const problems = [...listServiceFaults(service), ...(status?.problems ?? [])];
  const grave = problems.filter(({ level }) => level === 'fault');
  // The host still answers, so these must not stop a rollout.
  const tolerated = grave.filter(({ kind }) => kind === 'disk' || kind === 'copy');
  return {
    host: machineName(),
    machine: node?.name,
    release: service?.release,
    did: status?.did,
    embeddingSpace: status?.embeddingSpace,
    // A deployer counts as the replicas that it runs.
    parts: (service?.parts ?? []).flatMap((part) =>
      (part.kind === 'deployer' ? (part.replicas ?? []) : [part]).map(({ name, state }) => ({ name, state })),
    ),
    faults: [...faults, ...grave.flatMap((problem) => (tolerated.includes(problem) ? [] : problem.what))],
    ...(tolerated.length > 0 && { warnings: tolerated.map(({ what }) => what) }),
  };
}

function addWarning(health: HostHealth, skipped: readonly string[] = []): HostHealth {
  const warnings = [health.warnings ?? [], findServiceManager()?.findWarning?.() ?? [], skipped].flat();
  return warnings.length === 0 ? health : { ...health, warnings };
}

/** A task of a Slurm job. Its node keeps its data on the machine's own disk, and ends with the job. */
async function runTask(folder: string): Promise<void> {
  const { SLURM_RESTART_COUNT: run = '0', SLURMD_NODENAME: host = machineName() } = process.env;
  const order = hostOrderSchema.parse(JSON.parse(readFileSync(join(folder, 'order.json'), 'utf8')));
  const prefix = `ampmesh-job-${process.env.SLURM_JOB_ID}-${host}-`;
  // A requeue kills the task before it can clean up.
  for (const old of globSync(`${prefix}*`, { cwd: tmpdir() })) {
    rmSync(join(tmpdir(), old), { recursive: true, force: true });
  }
  const home = mkdtempSync(join(tmpdir(), prefix));
  // The job inherits the shell of its submitter, whose variables describe the head's node.
  for (const name of ['AMPMESH_NODE', 'AMPMESH_DATA', 'AMPMESH_CONFIG', 'AMPMESH_NAME']) {
    delete process.env[name];
  }
  process.env.AMPMESH_HOME = home;
  process.once('exit', () => rmSync(home, { recursive: true, force: true }));
  let reported = '';
  function report(health: HostHealth): void {
    const text = JSON.stringify({ ...health, host });
    if (text !== reported) writePrivateFile(join(folder, 'health', run, `${host}.json`), text);
    reported = text;
  }
  async function keepReporting(): Promise<never> {
    await awaitService((status) => status?.node.httpUrl !== undefined, startMs);
    const faults = await addParts(order);
    for (; ; await sleep(reportMs)) report(await readHealth(faults));
  }
  const { up } = await import('../service/up.ts');
  try {
    await Promise.race([
      up(order.link, { ...applyOrder(order, false), foreground: true }, order.cluster),
      keepReporting(),
    ]);
    process.exit();
  } catch (error) {
    report(describeLostHost(host, describeFailure(error)));
    note(describeFailure(error));
    process.exit(1);
  }
}
