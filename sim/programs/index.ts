/**
 * Ordinary agents in a simulation: a program that imports `ampmesh/client` and awaits runs on virtual sockets and timers.
 *
 * @example
 * const host = new ProgramHost(new FreshModule(program, outside), world);
 * host.start(0, {});
 * world.run(60_000);
 */
export { ProgramHost } from './program-host.ts';
