/** What hosts and `deploy status` make of probations, own graphs and shared names. */
import { expect, test } from 'vitest';
import {
  type DeploymentReport,
  type HostReport,
  limitRows,
  type ReplicaReport,
} from '../../../apps/deploy/host/reports.ts';
import { admitPass, openDeployment } from '../../../apps/deploy/plan/change-plan.ts';
import {
  checkPlan,
  createEmptyPlan,
  type Deployment,
  listAdmitted,
  signPlan,
} from '../../../apps/deploy/plan/plan.ts';
import { describeDeployment } from '../../../apps/deploy/survey.ts';
import { createAgentKey } from '../../../client.ts';
import { release, replicaOf } from './sample-reports.ts';

const staging = { environment: 'staging' };
const ownGraph = { ...staging, hasOwnGraph: true } as const;

function reportOf(name: string, replica: Partial<ReplicaReport> = {}): DeploymentReport {
  return { name, passed: [2], rejected: [], replicas: [replicaOf(replica)] };
}

const hostOf = (more: Partial<HostReport>): HostReport => ({
  deployer: 'ann',
  proof: { did: 'pass', sig: '' },
  host: 'host',
  machine: 'alpha',
  serial: 0,
  room: 1,
  hostCount: 1,
  deployments: [],
  ...more,
});

function show(hosts: readonly Partial<HostReport>[], more: Partial<Deployment> = {}) {
  const plan = {
    ...createEmptyPlan('mesh', 'ann'),
    passes: [{ name: 'all', labels: [], did: 'pass', nonce: '' }],
  };
  const releases = [release, { ...release, version: 1, isProven: true }];
  const deployment = {
    name: 'chat',
    replicas: 1,
    lastVersion: 2,
    releases,
    grant: {},
    ...more,
  } as Deployment;
  return describeDeployment(plan, deployment, hosts.map(hostOf));
}

test('a signed plan hides a deployment with its own graph only from older hosts', async () => {
  const key = await createAgentKey();
  const plan = createEmptyPlan('mesh', key.did);
  await admitPass(plan, key, 'lab');
  Object.assign(openDeployment(plan, 'chat'), ownGraph, { label: 'lab' });
  const signed = await signPlan(plan, key);

  expect(signed.deployments[0]).not.toHaveProperty('environment');
  expect(listAdmitted(signed, signed.deployments[0]!)).toEqual([]);
  expect(checkPlan(signed, { mesh: 'mesh', deployer: key.did, serialMin: 0 })).toEqual(plan);
});

const names = ['skill review'];

test.each<[string, number, Partial<HostReport>]>([
  ['another deployment', 1, { deployments: [reportOf('shop', { names })] }],
  ['another deployer’s namesake', 1, { deployer: 'bob', deployments: [reportOf('chat', { names })] }],
  ['another replica', 0, { deployments: [reportOf('chat', { names })] }],
  ['a replica that stops', 0, { deployments: [reportOf('shop', { names, state: 'stopping' })] }],
  ['another environment', 0, { deployments: [reportOf('shop', { names: ['skill review~staging'] })] }],
])('the same skill in %s gives %i notices', (_, count, other) => {
  const { notices } = show([{ deployments: [reportOf('chat', { names })] }, other, other]);
  expect(notices).toEqual(Array(count).fill(expect.stringContaining('skill review')));
});

test.each([
  [{ passed: [] }, { version: 2, isOnProbation: true, state: 'ready' }],
  [{ passed: [2] }, { version: 2, isOnProbation: false }],
  [
    { passed: [], rejected: [{ version: 2, reason: 'It fails.' }] },
    { version: 1, isOnProbation: false },
  ],
])('a probation beside the verdicts %j is shown as %j', (verdicts, shown) => {
  const first = { ...reportOf('chat'), probation: { version: 2, done: 0, failed: 0, skills: [] } };
  const second = { ...reportOf('chat'), replicas: [], ...verdicts };

  expect(show([{ deployments: [first] }, { deployments: [second] }])).toMatchObject(shown);
});

test('the replicas of a report share 150 names', () => {
  const many = Array.from({ length: 100 }, (_, at) => `skill s${at}`);
  const [limited] = limitRows([reportOf('chat', { names: many }), reportOf('shop')]);

  expect(limited!.replicas[0]!.names).toEqual(many.slice(0, 75));
});
