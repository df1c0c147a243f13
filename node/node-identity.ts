/** The bucket that stores the node's identity. */
import type { Did, NodeId } from '../protocol/brand.ts';
import type { Store } from '../protocol/ports.ts';

export const nodeBucket = 'node';

/** Returns the node's persistent identity, creating it at the first start. The libp2p peer id uses the same key. */
export function ownDid(store: Store, create: () => Did): NodeId {
  const known = store.get(nodeBucket, 'did');
  if (typeof known === 'string') return known as NodeId;
  const did = create();
  store.commit([{ bucket: nodeBucket, key: 'did', value: did }]);
  return did;
}
