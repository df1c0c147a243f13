/**
 * Simulated implementations of a node's ports: clock, random generator, keys and disk. They depend only on the seed,
 * never on real time.
 *
 * @example
 *   const kernel = new SimKernel();
 *   const clock = createSimClock(kernel, { skewMs: -3_000 });
 *   const store = createSimDisk().open();
 *   const keys = createSimKeys({ registry: createSimKeyRegistry(), rng: createSimRng(7), store });
 *   kernel.runFor(1_000);
 */

export { createSharedRows, plainRows, type RowForm } from './row-form.ts';
export { createSimClock, type SimClock } from './sim-clock.ts';
export { createSimKeyRegistry, createSimKeys } from './sim-keys.ts';
export { createSimRng, type SimRng } from './sim-rng.ts';
export { createSimDisk, SimCrash, type SimDisk } from './sim-store.ts';
