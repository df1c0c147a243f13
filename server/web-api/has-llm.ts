import type { MeshPeer } from '../../node/runtime/mesh-peer.ts';
import { isBidLabel } from '../../protocol/job/standing-bid.ts';
import { modelsTag } from '../../protocol/own-marks.ts';

/** Whether a shared model or an agent with an LLM is announced, also on a machine that is offline. */
export function hasLlm(peer: MeshPeer): boolean {
  for (const { body } of peer.capabilities.index.records()) {
    if (
      body.tags?.includes(modelsTag) ||
      body.guarantees?.some(isBidLabel) ||
      body.resources?.models?.length
    ) {
      return true;
    }
  }
  return false;
}
