/** A release and the reports of its replicas, for tests without hosts. */
import type { ReplicaReport } from '../../../apps/deploy/host/reports.ts';
import type { Release } from '../../../apps/deploy/plan/plan.ts';

export const release: Release = {
  version: 2,
  bundle: { sha256: '', bytes: 1 },
  entries: [],
  secrets: {},
  trialMs: 10_000,
  isProven: false,
};

/** By default, its trial has just ended without a call. */
export const replicaOf = (more: Partial<ReplicaReport> = {}): ReplicaReport => ({
  id: 0,
  version: 2,
  state: 'running',
  isSurge: false,
  runningMs: 10_000,
  crashCount: 0,
  open: 0,
  done: 0,
  failed: 0,
  skills: [],
  ...more,
});
