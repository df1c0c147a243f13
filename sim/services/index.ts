/**
 * Stored work and shared models on simulated nodes, with the code of real ones.
 *
 * @example
 * const services = new NodeServices(world, host);
 * world.boot(0);
 * const server = services.shareModel(0, { slots: 8 });
 */
export { NodeServices, type ServiceCode, type ServiceHost } from './node-services.ts';
