/** The step of a clean stop that keeps stored work available. */
import { within } from '../client/connection/index.ts';
import type { MeshPeer } from '../node/runtime/mesh-peer.ts';

/** Long enough for an election, in case the leader shuts down at the same time. */
const leaveTimeoutMs = 5_000;

/** Lets the leader shrink the group first, if it would lose its majority without this node. */
export async function leaveRaftGroup(peer: MeshPeer): Promise<void> {
  const service = peer.keeping.made;
  if (service === undefined || service.isStopped) return;
  await within(new Promise<void>((resolve) => service.leave(resolve)), leaveTimeoutMs);
}
