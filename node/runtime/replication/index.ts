/** Replicated jobs and queues: this node's role in the Raft group, and request forwarding to the leader. */

export { type Isolation, missingWorkStore } from './explain-outage.ts';
export type { ReplicationInit } from './keeper-service.ts';
export { type ReplicaShown, ReplicationModule } from './replication-module.ts';
export { fileGraceMs } from './state-files.ts';
