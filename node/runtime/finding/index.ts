/** Who can do what: capabilities announced, kept, and found by meaning. */
export { CapabilityDesk, type CapabilityDeskComponents } from './capability-desk.ts';
export type { IndexChoice } from './capability-search.ts';
export type { DenseDesk, DenseEmbedder } from './dense-desk.ts';
export { createBuiltinVectorSource } from './vector-source.ts';
