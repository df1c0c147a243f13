/**
 * Full peers in virtual time: the production runtime with simulated agents, faults and invariant checkers.
 *
 * @example
 *   const world = new PeerWorld({ seed: 1, peerCount: 30, link, behaviour: helpfulAgent });
 *   const workload = new Workload(world);
 *   workload.populate(2_000);
 *   workload.start(60_000);
 *   world.run(60_000);
 */
export {
  type Behaviour,
  type BehaviourContext,
  defineBehaviour,
  type Heard,
} from '../../protocol/programs/behaviour.ts';
export { linkPeers, PeerWorld, type PeerWorldInit } from './peer-world.ts';
export { peersModel, runInMode, runPeers } from './peers-model.ts';
export type { PeersScenario } from './peers-scenario.ts';
export { runLight } from './run-light.ts';
export { findFault } from './run-timeline.ts';
export type { SimAgent } from './sim-agent.ts';
export { Workload } from './workload.ts';
