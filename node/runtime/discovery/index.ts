/** Who can do what: capabilities announced, kept, and found by meaning. */

export type { IndexChoice } from './capability-search.ts';
export { CapabilityDesk, type CapabilityDeskComponents } from './capability-service.ts';
export type { DenseDesk, DenseEmbedder } from './dense-service.ts';
export { createBuiltinVectorSource } from './vector-source.ts';
