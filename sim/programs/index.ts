/**
 * Runs ordinary agent programs, which import `ampmesh/client`, on virtual sockets and timers.
 *
 * @example
 * const host = new ProgramHost(new FreshModule(program, outside), world);
 * host.start(0, {});
 * world.run(60_000);
 */
export { DefinedAgents } from './defined-agents.ts';
export { ProgramHost } from './program-host.ts';
