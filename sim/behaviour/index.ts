/**
 * User-defined agent behaviour for simulations. It is bundled once and evaluated in a fresh realm for each run.
 *
 * @example
 * const read = readProgram('./my-swarm.ts');
 *   if (read.ok) world = new PeerWorld({ ...init, behaviour: new Realm(read.value).make });
 */
export { findFault, tryMaking } from './find-fault.ts';
export { findHang } from './find-hang.ts';
export { badBehaviour, FreshModule } from './fresh-module.ts';
export { findChanged, type Outside, OutsideReader } from './outside.ts';
export { type BehaviourProgram, readProgram } from './program.ts';
export { createPulse, enterAgent, noAgent, reportProgress } from './pulse.ts';
export { Realm, rejectPromise } from './realm.ts';
