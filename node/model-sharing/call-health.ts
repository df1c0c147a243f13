/** Enters calls of shared models into the node's record of health. A call is judged by its first content. */
import type { Did } from '../../protocol/brand.ts';
import type { WorkEnd } from '../../protocol/work/index.ts';
import type { MeshPeer } from '../runtime/mesh-peer.ts';

export type CallHealth = ReturnType<typeof createCallHealth>;

/** A worker is a server of the model `kind`, or a model behind `ampmesh:auto`. */
export function createCallHealth(peer: MeshPeer) {
  let callCount = 0;

  return {
    reasonOf: (kind: string, worker: string) => peer.health.avoidanceOf(kind, worker)?.reason,

    /** Returns a function for the call's end. Only the first end counts. */
    begin(kind: string, worker: string, promisedMs?: number): (end: WorkEnd) => void {
      callCount += 1;
      const work = { requester: peer.self as string as Did, worker: worker as Did, id: `model-${callCount}` };
      peer.health.begin(work, kind, promisedMs);
      return (end) => peer.health.end(work, end);
    },
  };
}
