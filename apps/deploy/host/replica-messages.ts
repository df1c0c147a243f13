/** The IPC messages between a host and the process of one replica. */
import type { ReplicaHealth } from './replica.ts';

export type ReplicaCommand =
  | { readonly do: 'start'; readonly entries: readonly string[]; readonly isOnTrial: boolean }
  | { readonly do: 'end-trial' }
  /** Take no more calls, and end the running ones. */
  | { readonly do: 'drain' };

export type ReplicaCounts = Pick<ReplicaHealth, 'open' | 'done' | 'failed' | 'problem'>;

export type ReplicaNews =
  | { readonly is: 'listening' | 'running' | 'drained' }
  | { readonly is: 'counted'; readonly counts: ReplicaCounts };

/** How long the agents may take to load and join, and their calls to end. */
export const replicaLimitsMs = { start: 180_000, drain: 600_000 } as const;
