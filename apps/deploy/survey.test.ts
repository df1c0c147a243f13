import { expect, test } from 'vitest';
import type { HostReport } from './host/reports.ts';
import { createEmptyPlan, type Deployment } from './plan/plan.ts';
import { describeDeployment } from './survey.ts';

function describeWith(counts: { done: number; failed: number }) {
  const release = {
    version: 1,
    bundle: { sha256: '', bytes: 1 },
    entries: [],
    secrets: {},
    trialMs: 0,
    isProven: true,
  };
  const deployment: Deployment = { name: 'chat', replicas: 1, lastVersion: 1, releases: [release] };
  const plan = {
    ...createEmptyPlan('mesh', 'deployer'),
    passes: [{ name: 'all', labels: [], did: 'pass', nonce: '' }],
  };
  const replica = {
    id: 0,
    version: 1,
    isSurge: false,
    runningMs: 1,
    crashCount: 0,
    open: 0,
    problem: 'Oops.',
  };
  const report: HostReport = {
    deployer: 'deployer',
    proof: { did: 'pass', sig: '' },
    host: 'host',
    machine: 'alpha',
    serial: 0,
    room: 1,
    hostCount: 1,
    deployments: [
      { name: 'chat', passed: [], rejected: [], replicas: [{ ...replica, state: 'running', ...counts }] },
    ],
  };
  return describeDeployment(plan, deployment, [report]);
}

test('an accepted version that fails all its calls is degraded', () => {
  expect(describeWith({ done: 0, failed: 3 })).toMatchObject({
    state: 'degraded',
    problem: 'All its 3 calls have failed. Oops.',
  });
  expect(describeWith({ done: 1, failed: 3 }).state).toBe('ready');
  expect(describeWith({ done: 0, failed: 0 }).state).toBe('ready');
});
