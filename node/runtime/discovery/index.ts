/** Discovery on a node: announces and stores capability records, and searches them semantically. */

export { gossipNodesMax } from './auto-index.ts';
export type { IndexChoice } from './capability-search.ts';
export { CapabilityService, type CapabilityServiceComponents } from './capability-service.ts';
export type { DenseEmbedder, DenseService } from './dense-service.ts';
export { isRosterOnly } from './dht-service.ts';
export { isBeaconPublication } from './liveness-packets.ts';
export { isWithinReach } from './server-records.ts';
export { createBuiltinVectorSource } from './vector-source.ts';
