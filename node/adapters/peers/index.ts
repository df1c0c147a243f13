/** Connection management: dialing, relays, liveness checks, neighbour information and diagnostics. */

export { isLoopback, isRelayed, withoutName } from './addresses.ts';
export { readJson, writeJson } from './hello-protocol.ts';
export { createKnownPeers } from './known-peers.ts';
export { createLinkManager, type Links } from './link-manager.ts';
export { type Problem, problemKinds } from './link-problems.ts';
export type { NeighbourFacts, NodeCard } from './neighbours.ts';
