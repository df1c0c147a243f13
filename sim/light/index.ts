/**
 * A lightweight simulation of agents that run the production state machines on the network model, without the rest of a
 * peer. It is fast enough for wide sweeps.
 *
 * @example
 *   const world = new LightWorld({ seed: 1, agentCount: 12, link: { latency: { kind: 'constant', ms: 40 } } });
 *   world.send(0, 1, 'hello', {}, 'a thread');
 *   world.run(600_000, () => false);
 */

export { LightWorld, type MailItem } from './light-world.ts';
export { createOwnBook, type OwnBook } from './local-reputation.ts';
export { MachineDriver } from './machine-driver.ts';
export { SharedMemory } from './shared-memory.ts';
