/** Old and new replicas run side by side, so a deployment keeps the graph of its first release. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { admitPass } from '../../../apps/deploy/plan/change-plan.ts';
import { createEmptyPlan } from '../../../apps/deploy/plan/plan.ts';
import type { Deployer } from '../../../cli/deploy/as-deployer.ts';
import { prepareDeployment } from '../../../cli/deploy/deploy-project.ts';
import { createAgentKey } from '../../../client.ts';
import { partial } from '../../harness/partial.ts';
import { writeFiles } from '../documents/owners.ts';

/** Returns a function that deploys one project to the environment `staging`, with the given `--graph`. */
async function openProject() {
  const root = mkdtempSync(join(tmpdir(), 'ampmesh-graph-'));
  vi.stubEnv('AMPMESH_HOME', join(root, 'home'));
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(root, { recursive: true });
  });
  writeFiles(root, { 'shop/a.yaml': 'name: a\ncan: Answers\nmodel: auto\n' });

  const key = await createAgentKey();
  const plan = createEmptyPlan('test', key.did);
  await admitPass(plan, key, 'host');
  const change: Deployer['change'] = async (edit) => {
    await edit(plan);
    return plan;
  };
  const survey = { callRoll: async () => [], watch: { list: () => [] } };
  const agent = { blobs: { put: async () => ({}) }, discover: async () => [], listAgents: async () => [] };
  const deployer = partial<Deployer>({ agent, key, survey, change });

  return async (graph: string) => {
    const flags = { env: [], environment: 'staging', graph, json: true };
    const { publish } = await prepareDeployment([join(root, 'shop')], flags);
    return publish(deployer);
  };
}

test.each([
  ['own', 'common'],
  ['common', 'own'],
])('after one release with --graph %s, only --graph %s is refused', async (first, other) => {
  const deploy = await openProject();
  await deploy(first);

  await expect(deploy(first)).resolves.toMatchObject({ name: 'shop-staging' });
  await expect(deploy(other)).rejects.toMatchObject({ code: 'AMP-1502' });
});
