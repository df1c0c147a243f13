/** Every trusted machine can read a bundle, so no secret may be uploaded in one. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { readProject } from '../../../apps/deploy/bundle/read-project.ts';
import { admitPass } from '../../../apps/deploy/plan/change-plan.ts';
import { createEmptyPlan } from '../../../apps/deploy/plan/plan.ts';
import type { Deployer } from '../../../cli/deploy/as-deployer.ts';
import { prepareDeployment } from '../../../cli/deploy/deploy-project.ts';
import { createAgentKey } from '../../../client.ts';
import { writeFiles } from '../documents/owners.ts';

function writeProject(files: Readonly<Record<string, string>>): string {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-secrets-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return writeFiles(folder, { 'a.yaml': 'name: a\ncan: Answers\nmodel: auto\n', ...files });
}

test.each(['secrets.txt', 'config/#prod [1].txt'])(
  'the --env-file %s stays out of later bundles',
  async (name) => {
    const folder = writeProject({
      [name]: 'PIN=1234',
      '.deployignore': '*.log',
      'a.log': '',
      'config/.gitignore': '!*.txt',
    });
    await prepareDeployment([folder], { env: [], envFile: join(folder, name) });
    expect((await readProject(folder)).files.map(({ path }) => path)).toEqual(['a.yaml']);
  },
);

test('a bundle with a secret of an earlier version is refused before it is uploaded', async () => {
  const secret = 'example-0123456789abcdef';
  const folder = writeProject({ '.env': `KEY=${secret}` });
  vi.stubEnv('AMPMESH_STATE_KEY', 'state');
  onTestFinished(() => void vi.unstubAllEnvs());
  const key = await createAgentKey();
  const plan = createEmptyPlan('test', key.did);
  await admitPass(plan, key, 'host');
  const put = vi.fn(async () => ({}));
  const change: Deployer['change'] = async (edit) => {
    await edit(plan);
    return plan;
  };
  const survey = { callRoll: async () => [], watch: { list: () => [] } };
  const agent = { blobs: { put }, discover: async () => [], listAgents: async () => [] };
  const deployer = { agent, key, survey, change } as unknown as Deployer;
  await (await prepareDeployment([folder], { env: [], envFile: join(folder, '.env') })).publish(deployer);
  writeFiles(folder, { 'notes.txt': secret });
  await expect((await prepareDeployment([folder], { env: [] })).publish(deployer)).rejects.toMatchObject({
    code: 'AMP-1502',
  });
  expect(put).toHaveBeenCalledTimes(1);
});
