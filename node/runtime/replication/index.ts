/** Jobs and queues: this node's part in keeping them, and its agents' way to the keepers' leader. */
export type { KeepingInit } from './keeper-service.ts';
export { ReplicationModule } from './replication-module.ts';
