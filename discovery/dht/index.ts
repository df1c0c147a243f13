/**
 * @packageDocumentation
 * The DHT index. Signed capability records are stored on the nodes closest to their buckets' keys. A query asks a few
 * of those nodes, then verifies and ranks the records and checks which agents are alive.
 *
 * @example
 * ```ts
 * const buckets = createCodebookKeys(createConceptCodebook(vectors), dhtDefaults.copyCount);
 * const index = new DhtIndex({ hash: keys.hash, vectors, buckets }, { self, mesh });
 * const query = { text: 'plan a trip' };
 * for (const effect of index.step({ type: 'ask', atMs, request: 'q1', query })) perform(effect);
 * // … and when the effect `found` comes:
 * const answer = composeFound(found, { space: vectors.space, viewer: {} });
 * ```
 */

export { composeFound } from './compose-found.ts';
export { createConceptCodebook, createConceptKeys } from './concept-codebook.ts';
export { DhtIndex, type DhtIndexEffect, type DhtIndexInput } from './dht-index.ts';
export { dhtDefaults } from './dht-settings.ts';
export { MeshSize } from './mesh-size.ts';
export type { DhtFound } from './query-state.ts';
