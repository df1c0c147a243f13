/** Admits a cluster's hosts for the user's deployments, and deploys `--agents` to them. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { refuseOtherClusters, refuseTakenNames } from '../../apps/cluster/check-names.ts';
import { type ClusterPlan, type HostHealth, listPlans } from '../../apps/cluster/cluster-plan.ts';
import type { LoadedSkills } from '../../apps/cluster/planned-skills.ts';
import type { Guards } from '../../apps/deploy/plan/plan.ts';
import { reasonOf } from '../../client/connection/index.ts';
import { writePrivateFile } from '../../node/local/private-file.ts';
import { asDeployer, toName } from '../deploy/as-deployer.ts';
import { prepareDeployment } from '../deploy/deploy-project.ts';
import { awaitRollout } from '../deploy/follow-rollout.ts';
import { issuePass } from '../deploy/manage-hosts.ts';
import { note } from '../terminal/screen.ts';

/** Names the cluster's pass, and the deployment of its `--agents`. */
const nameOf = (cluster: string) => toName(`cluster-${cluster}`);

/** Returns the link of the cluster's pass. The hosts may be the keepers that are down, so the last link is kept. */
export async function issueClusterPass(folder: string, cluster: string): Promise<string | undefined> {
  const file = join(folder, 'pass');
  const saved = existsSync(file) ? readFileSync(file, 'utf8') : undefined;
  try {
    const link = await asDeployer(
      { json: true },
      (deployer) => issuePass(deployer, nameOf(cluster)),
      saved === undefined ? {} : { timeoutMs: 0 },
    );
    writePrivateFile(file, link);
    return link;
  } catch (error) {
    if (saved === undefined) {
      note(`Warning: the hosts will take no deployments until the next "cluster up". ${reasonOf(error)}`);
    }
    return saved;
  }
}

/**
 * Checks and packs the agents, and returns their code and a function that deploys them. That adds the result to the hosts' reports.
 * @throws AmpError AMP-1501, AMP-1502
 */
export async function prepareClusterDeployment(
  { agents, env, slurm }: ClusterPlan,
  cluster: string,
  loaded: LoadedSkills,
  flags: { readonly json?: boolean; readonly shareNames?: boolean },
) {
  const name = nameOf(cluster);
  // As on hosts that have the folder, the agents start before their model servers do.
  const options = { ...flags, name, label: name, replicas: 'all', env, skipsModels: true };
  const { bundle, publish } = await prepareDeployment([agents!], options);

  const code = { sha256: bundle.sha256, names: loaded.names };
  const others = listPlans().filter((other) => other.name !== cluster);
  if (!flags.shareNames) refuseOtherClusters(code, others);

  /** The hosts check only the names that this machine could not load. */
  function reviewNames(all: Guards['takenNames'], sameCode: readonly string[]) {
    const taken = all.filter(({ by, isAgent }) => isAgent || !sameCode.includes(by));
    refuseTakenNames(code, taken);
    return loaded.problem === undefined ? [] : taken;
  }

  const deploy = (reports: readonly HostHealth[]): Promise<readonly HostHealth[]> =>
    asDeployer({ json: true }, async (deployer) => {
      const { plan } = await publish(deployer, reviewNames);
      // A Slurm job may wait in its queue for days.
      if (slurm !== undefined) return reports;
      const { rejected, replicas } = await awaitRollout(deployer.survey, plan, name, flags);
      return reports.map((health) => {
        const own = replicas.filter(({ machine }) => machine === health.machine);
        const faults = [
          ...rejected.map(({ version, reason }) => `Version ${version} of ${name} is rejected. ${reason}`),
          ...own.flatMap(({ state, problem }) => (state === 'failing' ? `${name}: ${problem}` : [])),
          ...(own.length === 0 && health.faults.length === 0 ? [`It has no replica of ${name}.`] : []),
        ];
        const parts = [
          ...health.parts.filter((part) => part.name !== name),
          ...own.map(({ state }) => ({ name, state })),
        ];
        return { ...health, parts, faults: [...health.faults, ...faults] };
      });
    });

  return { code, deploy };
}
