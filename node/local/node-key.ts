import { join } from 'node:path';
import type { NodeId } from '../../protocol/brand.ts';
import { createEd25519Keys } from '../adapters/ed25519-keys.ts';
import { createSecureRng } from '../adapters/secure-rng.ts';
import { openSqliteStore } from '../adapters/sqlite-store.ts';
import { ownDid } from '../node-identity.ts';

/**
 * Returns the DID of a stopped node, and creates its key if it has none.
 * @throws AmpError AMP-1302 while the node runs
 */
export function openNodeKey(data: string): NodeId {
  const store = openSqliteStore({ file: join(data, 'node.sqlite') });
  try {
    return ownDid(store, createEd25519Keys({ store, rng: createSecureRng() }).create);
  } finally {
    store.close();
  }
}
