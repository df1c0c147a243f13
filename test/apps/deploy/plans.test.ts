/** Plans in the replicated log of a real node: who can change them, and what a host refuses. */
import { hash } from 'node:crypto';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type HostReport, watchHosts } from '../../../apps/deploy/host/reports.ts';
import {
  addRelease,
  admitPass,
  openDeployment,
  rollBack,
  sealOwnSecrets,
} from '../../../apps/deploy/plan/change-plan.ts';
import { createProof, derivePass, type Pass } from '../../../apps/deploy/plan/pass.ts';
import { checkPlan, createEmptyPlan, listAdmitted, signPlan } from '../../../apps/deploy/plan/plan.ts';
import { changePlan, PlanReader } from '../../../apps/deploy/plan/plan-log.ts';
import { listHosts } from '../../../apps/deploy/survey.ts';
import { QueueLink } from '../../../client/queue/index.ts';
import { type Agent, createAgentKey } from '../../../client.ts';
import { deploymentsQueue } from '../../../protocol/queue/requests.ts';
import { nodesInProcess, until } from '../../harness/nodes.ts';

const mesh = nodesInProcess();
const content = Buffer.from('x');
let agent: Agent;
beforeAll(async () => {
  agent = await mesh.attach(await mesh.start(), 'deployer');
  await agent.blobs.put('bundle', 'application/gzip', content);
});
afterAll(() => mesh.stop());

const release = {
  bundle: { sha256: hash('sha256', content), bytes: 1 },
  entries: ['agents.ts'],
  secrets: {},
  trialMs: 0,
  isProven: false,
};
const noVerdicts = { passed: [], rejected: [] };

test('a host refuses a changed plan, a replayed one, another mesh’s and another key’s', async () => {
  const key = await createAgentKey();
  const other = await createAgentKey();
  const refusals: string[] = [];
  const reader = new PlanReader(agent, { deployer: key.did, onRefused: (reason) => refusals.push(reason) });
  const deploy = () =>
    changePlan(agent, key, (plan) => addRelease(openDeployment(plan, 'chat'), release, noVerdicts));
  await deploy();
  const first = (await reader.read())!;
  const latest = await deploy();
  expect((await reader.read())?.plan).toEqual(latest);

  const newer = { ...latest, serial: latest.serial + 1 };
  const changed = JSON.parse(
    JSON.stringify(await signPlan(newer, key)).replace(release.bundle.sha256, 'b'.repeat(64)),
  );
  // As a dishonest keeper could, which decides whose task the log shows.
  const log = agent.queue(deploymentsQueue, { owner: key });
  for (const signed of [
    first.signed,
    changed,
    await signPlan(newer, other),
    await signPlan({ ...newer, mesh: 'other' }, key),
    'text',
  ]) {
    await log.add(signed);
  }
  await changePlan(agent, other, (plan) => addRelease(openDeployment(plan, 'chat'), release, noVerdicts));
  expect(await reader.read()).toBeUndefined();
  expect(refusals).toEqual(
    ['replay', 'not signed', 'not signed', 'another mesh', 'malformed'].map((word) =>
      expect.stringContaining(word),
    ),
  );
});

test('no other agent can take or cancel a plan, and simultaneous changes all count', async () => {
  const key = await createAgentKey();
  await Promise.all(
    ['a', 'b', 'c'].map((name) =>
      changePlan(agent, key, async (plan) => void (await admitPass(plan, key, name))),
    ),
  );
  const reader = new PlanReader(agent, { deployer: key.did });
  expect((await reader.read())!.plan.passes.map(({ name }) => name).sort()).toEqual(['a', 'b', 'c']);
  expect(reader.ids).toHaveLength(1);
  const link = new QueueLink(agent, deploymentsQueue);
  for (const request of [
    link.call('claim', {}),
    link.call('cancel', { id: reader.ids[0]! }),
    link.call('delete', {}),
  ].map((pending) => pending.catch((error) => error))) {
    expect(await request).toMatchObject({ code: 'AMP-1212' });
  }
});

test('only passes with the label get the secrets, also those issued later, and a dismissed one loses them', async () => {
  const key = await createAgentKey();
  const passes: Record<string, Pass> = {};
  const admit = (name: string, ...labels: string[]) =>
    changePlan(agent, key, async (plan) => {
      passes[name] = await admitPass(plan, key, name, labels);
    });
  await admit('office');
  await admit('lab', 'gpu');
  await changePlan(agent, key, async (plan) => {
    const deployment = Object.assign(openDeployment(plan, 'chat'), { label: 'gpu' });
    addRelease(
      deployment,
      { ...release, secrets: await sealOwnSecrets(key, { KEY: 'hunter2' }) },
      noVerdicts,
    );
  });
  const plan = await admit('cloud', 'gpu');
  const { office, lab, cloud } = passes as Record<'office' | 'lab' | 'cloud', Pass>;
  const { secrets } = plan.deployments[0]!.releases[0]!;
  expect(Object.keys(secrets)).toEqual([key.did, lab.did, cloud.did]);
  expect(cloud.open(secrets[cloud.did]!)).toEqual({ KEY: 'hunter2' });
  expect(() => office.open(secrets[cloud.did]!)).toThrow();
  for (const text of ['hunter2', cloud.seed]) expect(JSON.stringify(plan)).not.toContain(text);
  const after = await changePlan(agent, key, (draft) => void draft.passes.splice(1, 1));
  expect(Object.keys(after.deployments[0]!.releases[0]!.secrets)).toEqual([key.did, cloud.did]);
});

test('the report of an agent without an admitted pass does not count, even with a copied proof', async () => {
  const key = await createAgentKey();
  const plan = createEmptyPlan(agent.mesh, key.did);
  const pass = await admitPass(plan, key, 'lab');
  const watch = watchHosts(agent);
  const join = (name: string) => mesh.attach(0, name);
  const host = await join('host');
  const copier = await join('copier');
  const stranger = await join('stranger');
  const proof = await createProof(pass, agent.mesh, host.did);
  const unknown = await createProof(await derivePass(await createAgentKey(), 'x'), agent.mesh, stranger.did);
  for (const [sender, shown] of [
    [host, proof],
    [copier, proof],
    [stranger, unknown],
  ] as const) {
    const report = {
      deployer: key.did,
      proof: shown,
      machine: sender.name,
      serial: 1,
      room: 1,
      hostCount: 1,
      deployments: [],
    };
    await watchHosts(sender).publish({ report });
  }
  await until(() => watch.list().some(({ machine }) => machine === 'stranger'));
  const names = (reports: readonly HostReport[]) => reports.map(({ machine }) => machine);
  expect([names(watch.list()), names(listHosts(plan, {}, watch.list()))]).toEqual([
    ['host', 'stranger'],
    ['host'],
  ]);
});

test('a rollback skips rejected versions, and gets a new number', () => {
  const deployment = openDeployment(createEmptyPlan('mesh', 'did'), 'chat');
  const verdicts = { passed: [1, 2], rejected: [{ version: 3, reason: '' }] };
  for (const entry of ['one', 'two', 'three']) {
    addRelease(deployment, { ...release, entries: [entry] }, verdicts);
  }
  expect(rollBack(deployment, verdicts).version).toBe(1);
  expect(deployment.releases).toMatchObject([{ version: 4, entries: ['one'], isProven: true }]);
  expect(() => rollBack(deployment, verdicts)).toThrow('no earlier version');
});

test('a host that knows no environments finds no pass admitted to a deployment that has one', async () => {
  const key = await createAgentKey();
  const plan = createEmptyPlan(agent.mesh, key.did);
  await admitPass(plan, key, 'lab');
  Object.assign(openDeployment(plan, 'chat'), { environment: 'staging', label: 'lab' });

  const signed = await signPlan(plan, key);
  expect(listAdmitted(signed, signed.deployments[0]!)).toEqual([]);
  expect(checkPlan(signed, { mesh: agent.mesh, deployer: key.did, serialMin: 0 })).toEqual(plan);
});
