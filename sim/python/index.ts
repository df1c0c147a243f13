/**
 * Runs unchanged Python agents in lock step with the simulator.
 *
 * @example
 * const host = new PythonHost({ program, world, seed: 1 });
 * host.start(0);
 * world.run(60_000);
 * host.close();
 */
export { mainReceiver, type TestAction, type TestFault } from './actions.ts';
export { checkPython } from './check-python.ts';
export { LockStep } from './lock-step.ts';
export { Pipe } from './pipe.ts';
export { PythonHost } from './python-host.ts';
