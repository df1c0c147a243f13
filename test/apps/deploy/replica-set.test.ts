/** One host's replicas, with stand-ins for their processes. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate as settle } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { ReplicaSet, type ReplicaSetInit } from '../../../apps/deploy/host/replica-set.ts';
import { deploymentReportSchema, type ReplicaReport } from '../../../apps/deploy/host/reports.ts';
import type { Deployment } from '../../../apps/deploy/plan/plan.ts';
import { release, replicaOf } from './sample-reports.ts';

function openSet(more: Partial<Deployment> = {}) {
  const folder = mkdtempSync(join(tmpdir(), 'replica-set-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));

  const launch = vi.fn();
  const bundles = { open: async () => folder };
  const init = {
    machine: 'alpha',
    pass: { did: 'pass' },
    folder,
    bundles,
    launch,
    listLacking: () => [],
    log: vi.fn(),
  };
  const set = new ReplicaSet(init as unknown as ReplicaSetInit);
  const releases = [release, { ...release, version: 1, isProven: true }];
  const deployment = { name: 'chat', replicas: 1, lastVersion: 2, releases, ...more };

  /** Returns the report as other hosts read it. */
  function act(...replicas: ReplicaReport[]) {
    set.act('host', {
      deployment,
      hosts: [{ host: 'host', machine: 'alpha', room: 1, running: 0, lacks: [], replicas }],
    });
    return deploymentReportSchema.parse(set.report('chat'));
  }
  return { launch, act };
}

test('a host reports a probation, and takes its pass back when the calls fail', () => {
  const { act } = openSet();

  expect(act(replicaOf())).toMatchObject({ passed: [2, 1], probation: { version: 2 } });
  expect(act(replicaOf({ failed: 3 }))).toMatchObject({
    passed: [1],
    rejected: [{ version: 2 }],
    probation: undefined,
  });
});

test('a replica starts in the environment and the graph of its deployment', async () => {
  const place = { environment: 'staging', hasOwnGraph: true } as const;
  const { act, launch } = openSet(place);
  act();
  await settle();

  expect(launch.mock.calls).toMatchObject([[place]]);
});
