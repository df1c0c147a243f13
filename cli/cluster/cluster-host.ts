/** One host's side of `ampmesh cluster`: joins the mesh, adds the parts, and reports its health. */

import { existsSync, globSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { json as readJson } from 'node:stream/consumers';
import { isDeepStrictEqual } from 'node:util';
import { findConfinementProblem } from '../../apps/build/sandbox/confine.ts';
import {
  describeLostHost,
  type HostHealth,
  type HostOrder,
  healthField,
  hostOrderSchema,
} from '../../apps/cluster/cluster-plan.ts';
import { selectRelease } from '../../apps/cluster/install/installed-releases.ts';
import { readPassLink } from '../../apps/deploy/plan/pass.ts';
import { describeFailure } from '../../apps/host/backoff.ts';
import { languageOf } from '../../apps/launch/host/host-protocol.ts';
import type { Problem } from '../../node/adapters/peers/index.ts';
import { machineName } from '../../node/local/home-folder.ts';
import { accessOf, listLocalNodes } from '../../node/local/local-nodes.ts';
import { readView } from '../../node/local/node-client.ts';
import { ownProgram } from '../../node/local/own-command.ts';
import { ownsSharedFolder } from '../../node/local/shared-home.ts';
import { AmpError, isErrorNamed } from '../../protocol/errors.ts';
import { findServiceManager } from '../../server/service/autostart.ts';
import { listProfileParts } from '../../server/service/profile/applied-profiles.ts';
import { askService, listServiceFaults, type PartStatus } from '../../server/service/service-client.ts';
import { json, print } from '../terminal/screen.ts';

export async function actAsHost(action: 'up' | 'status' | 'down'): Promise<void> {
  const report = (health: HostHealth) => print('', json({ [healthField]: health }));
  try {
    if (action === 'status') return report(addWarning(await readHealth({ judgesReplicas: true })));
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
    const { faults, cannotConfine } = await addParts(order);
    report({
      // A failing replica must not keep the next version from this host.
      ...addWarning(await readHealth({ faults, judgesReplicas: false }), applied?.skipped),
      ...(cannotConfine && { cannotConfine }),
      changes: applied?.changes,
      ...(lacksAgents(order) && { lacksAgents: true }),
    });
  } catch (error) {
    report(describeLostHost(machineName(), describeFailure(error)));
  }
}

/** Another machine may have started the cluster, and keeps its options. @throws AmpError AMP-1502 */
function refuseLostProfile({ cluster }: HostOrder): void {
  const applied = cluster?.lacksProfile ? listProfileParts(`cluster-${cluster.name}`) : [];
  const parts = applied.filter((name) => !Object.hasOwn(cluster!.profile.parts, name));
  if (parts.length > 0) {
    throw new AmpError(
      'AMP-1502',
      `Without its profile, this host would lose ${parts.join(', ')}. Add --profile${parts.includes('models') ? ' or --serve' : ''}.`,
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
export function applyOrder({ env, set, cluster }: HostOrder, isPermanent: boolean) {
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
export async function addParts(order: HostOrder): Promise<{ faults: string[]; cannotConfine: boolean }> {
  const { agents, isDeployed, add: targets, pass } = order;
  const { add, remove } = await import('../service/add.ts');
  const faults = lacksAgents(order) ? [`${agents} has no agent file on this host.`] : [];
  const addFault = (error: unknown) => faults.push(describeFailure(error));
  for (const { name, kind, target } of faults.length === 0 ? ((await askService())?.parts ?? []) : []) {
    const isStale = () => isDeployed || !existsSync(target);
    if (kind === 'agent' && dirname(target) === agents && isStale()) {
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
  if (pass === undefined) return { faults, cannotConfine: false };

  const { allowLink } = await import('../deploy/manage-hosts.ts');
  // A head of release 0.13.0 cannot give its consent.
  const unconfined = order.isUnconfined ?? (await findConfinementProblem()) !== undefined;
  try {
    await allowLink(readPassLink(pass), { unconfined, json: true }, order.hide);
    return { faults, cannotConfine: false };
  } catch (error) {
    const cannotConfine = isErrorNamed(error, 'no-sandbox');
    const advice = cannotConfine ? ' Install bubblewrap there, or add --unconfined.' : '';
    return { faults: [...faults, describeFailure(error) + advice], cannotConfine };
  }
}

export function listAgentFiles(folder: string | undefined): readonly string[] {
  return folder === undefined
    ? []
    : globSync('*.{yaml,yml}', { cwd: folder })
        .sort()
        .map((name) => join(folder, name));
}

interface HealthInit {
  /** The faults that are known already. */
  readonly faults?: readonly string[];
  /** A failing replica counts as a fault. */
  readonly judgesReplicas: boolean;
}

export async function readHealth({ faults = [], judgesReplicas }: HealthInit): Promise<HostHealth> {
  const service = await askService();
  const node = listLocalNodes().find(({ pid }) => pid === service?.node.pid);
  type Status = Pick<HostHealth, 'did' | 'embeddingSpace'> & { problems: readonly Problem[] };
  const status =
    node && (await readView<Status>(accessOf(node, 'operator', undefined), '/status').catch(() => undefined));
  const problems = [...listServiceFaults(service), ...(status?.problems ?? [])];
  const grave = problems.filter(({ level }) => level === 'fault');
  // The host still answers, so these must not stop a rollout.
  const tolerated = grave.filter(({ kind }) => kind === 'disk' || kind === 'copy');

  const parts = service?.parts ?? [];
  const replicas = parts.flatMap((part) => part.replicas ?? []);
  const failing = replicas.filter(({ state }) => state === 'failing');
  const skills = [
    ...parts.flatMap((part) => part.skills ?? []).map(({ name }) => name),
    ...replicas.flatMap((replica) => replica.skills ?? []),
  ];
  return {
    host: machineName(),
    machine: node?.name,
    release: service?.release,
    did: status?.did,
    embeddingSpace: status?.embeddingSpace,
    parts: parts.flatMap(listMembers),
    skills: [...new Set(skills)],
    faults: [
      ...faults,
      ...grave.flatMap((problem) => (tolerated.includes(problem) ? [] : problem.what)),
      ...(judgesReplicas ? new Set(failing.map(({ name, problem }) => `${name}: ${problem}`)) : []),
    ],
    ...(tolerated.length > 0 && { warnings: tolerated.map(({ what }) => what) }),
  };
}

/** A deployer counts as the replicas that it runs, and a served model as its servers. */
function listMembers({ name, kind, state, replicas = [], servers }: PartStatus): HostHealth['parts'] {
  if (kind === 'deployer') return replicas.map((replica) => ({ name: replica.name, state: replica.state }));
  return servers?.map((server) => ({ name, state: server.state })) ?? [{ name, state }];
}

function addWarning(health: HostHealth, skipped: readonly string[] = []): HostHealth {
  const warnings = [health.warnings ?? [], findServiceManager()?.findWarning?.() ?? [], skipped].flat();
  return warnings.length === 0 ? health : { ...health, warnings };
}
