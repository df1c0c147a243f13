/** Reports the agents that may be answering each other in a loop. The conversation may be intended, so it is no fault. */
import type { Problem } from '../adapters/peers/index.ts';
import type { MeshPeer } from '../runtime/mesh-peer.ts';
import { listLoopWarnings } from '../runtime/messaging/index.ts';

export function findLoops(peer: MeshPeer): readonly Problem[] {
  const todo = 'Until then, stop one of the agents to end the loop.';
  return listLoopWarnings(peer.local.listOnline(), peer.nowMs()).map((what) => ({
    kind: 'loop',
    level: 'note',
    what,
    todo,
  }));
}
