/** Installs ampmesh on a cluster's SSH hosts if the plan says so, and gives each its order. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { awaitConnected, type Operator } from '../cluster-members.ts';
import type { ClusterPlan, HostOrder } from '../cluster-plan.ts';
import { installOnHosts } from '../install/install-hosts.ts';
import { prepareRelease } from '../install/pack-release.ts';
import { type Rollout, rollOut } from './roll-out.ts';
import { askHosts, type HostAnswer } from './ssh-hosts.ts';

export async function startHosts(
  operator: Operator,
  plan: ClusterPlan,
  order: HostOrder,
  init: Pick<Rollout, 'wasReached' | 'batchSize' | 'onProgress'>,
): Promise<HostAnswer[]> {
  const { release, installations } = plan.install
    ? await install(plan, init.onProgress)
    : { release: undefined, installations: plan.hosts.map((host) => ({ host })) };
  const cluster = order.cluster!;
  const orderOf = (host: string) => ({
    ...order,
    release,
    cluster: { ...cluster, labels: [...cluster.labels, ...(plan.labels?.[host] ?? [])] },
  });

  async function start(hosts: readonly string[]): Promise<HostAnswer[]> {
    const answers = await askHosts({ ...plan, hosts }, 'up', orderOf);
    const reports = answers.map(({ health }) => health);
    // The next batch must not begin unless this one is back in the mesh.
    const checked = await awaitConnected(operator, reports);
    return answers.map((answer, at) => ({ ...answer, health: checked[at]! }));
  }

  return rollOut({ ...init, release, installations, start });
}

async function install(plan: ClusterPlan, onProgress: Rollout['onProgress']) {
  const scratch = mkdtempSync(join(tmpdir(), 'ampmesh-release-'));
  try {
    const release = await prepareRelease(scratch);
    onProgress(
      `Copying ampmesh ${release.id} with Node.js ${process.versions.node} to the hosts that lack it.`,
    );
    return { release: release.id, installations: await installOnHosts(plan, release) };
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}
