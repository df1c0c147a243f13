/** Several deployments in one mesh, on a real service: shared names, and an environment with its own graph. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { admitPass, openDeployment } from '../../apps/deploy/plan/change-plan.ts';
import { checkPlan, createEmptyPlan, listAdmitted, signPlan } from '../../apps/deploy/plan/plan.ts';
import { createAgentKey } from '../../client.ts';
import { unpackRelease } from '../package/unpack-release.ts';
import { ownPortFlags, ServiceMachine } from '../service/service-machine.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-neighbours-'));
const machine = new ServiceMachine(join(folder, 'office'));
const deploy = (project: string, ...flags: string[]) =>
  machine.try('deploy', project, '--trial', '1s', ...flags);

const writeReviewer = (name: string) => `
import { defineAgent, defineSkill } from 'ampmesh/client';

const review = defineSkill({ name: 'review', description: 'Reviews a text', readOnly: true });
export const agent = defineAgent({
  name: '${name}',
  skills: [review.handle(() => 'fine')],
  onStart: (self) => self.graph.claim('Started as ' + self.agent.name),
});
`;

beforeAll(async () => {
  await machine.run('up', '--name', 'office', ...(await ownPortFlags()));
  await machine.run('deploy', 'allow', (await machine.run('deploy', 'invite')).trim());
  machine.write('shop/agents.ts', writeReviewer('clerk'));
  machine.write('press/agents.ts', writeReviewer('editor'));
}, 300_000);

afterAll(async () => {
  await machine.killAll();
  rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
});

test('a deployment in a new environment writes only to its environment’s graph, and the next one must agree', async () => {
  expect(await deploy('shop')).toMatchObject({ code: 0 });
  const staged = await deploy('shop', '--environment', 'staging');
  expect(staged).toMatchObject({ code: 0, said: expect.not.stringContaining('also has') });

  await machine.untilOutput(/Started as clerk~staging/, 'graph', 'query', '--environment', 'staging');
  expect(await machine.run('graph', 'query')).toMatch(/^(?!.*staging).*Started as clerk/s);
  expect((await deploy('press', '--environment', 'staging', '--graph', 'common')).said).toContain(
    'Add --graph own',
  );
  expect((await deploy('shop', '--environment', 'staging', '--graph', 'common')).said).toContain(
    'Remove it first',
  );
});

test('`deploy` and `status` name the other deployment that has a skill of the same name', async () => {
  const warning = 'The deployment shop also has the skill review,';
  expect(await deploy('press')).toMatchObject({
    code: 0,
    said: expect.stringContaining(`Warning: ${warning}`),
  });
  expect((await machine.try('status')).out).toContain(warning);
});

test('a host of 0.10.0 finds no pass admitted to a deployment with its own graph', async () => {
  unpackRelease('0.10.0', join(folder, 'release'));
  const older = await import(join(folder, 'release/apps/deploy/plan/plan.ts'));
  const key = await createAgentKey();
  const plan = createEmptyPlan('mesh', key.did);
  await admitPass(plan, key, 'lab');
  Object.assign(openDeployment(plan, 'chat'), { environment: 'staging', hasOwnGraph: true, label: 'lab' });

  const signed = await signPlan(plan, key);
  const terms = { mesh: 'mesh', deployer: key.did, serialMin: 0 };
  const read = older.checkPlan(signed, terms);
  expect(listAdmitted(read, read.deployments[0])).toEqual([]);
  expect(checkPlan(signed, terms)).toEqual(plan);
});
