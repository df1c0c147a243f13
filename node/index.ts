/**
 * A node in a program of one's own, and what programs in Node need beside it.
 *
 * @example
 * const store = fromStore(openSqliteStore({ file: 'agent.sqlite' })); // what an agent must not forget
 * const similarity = createSimilarity();
 * similarity('book a flight', 'Finds cheap airfares'); // 0 to 1
 */
export { createSimilarity } from '../discovery/embed/index.ts';
export { openSynonyms } from './adapters/embedders/open-synonyms.ts';
export { createWordSimilarity } from './adapters/embedders/open-words.ts';
export { openSqliteStore, type SqliteStore, type SqliteStoreInit } from './adapters/sqlite-store.ts';
export type { NodeInit } from './node-init.ts';
export { type RunningNode, startNode } from './start-node.ts';
