/** Converts between a node's DID and its libp2p peer id, which are two encodings of the same Ed25519 public key. */
import { publicKeyFromRaw } from '@libp2p/crypto/keys';
import type { PeerId } from '@libp2p/interface';
import { peerIdFromPublicKey } from '@libp2p/peer-id';
import type { NodeId } from '../../protocol/brand.ts';
import { decodeDid, encodeDid } from '../../protocol/did.ts';

/** Cache of conversions, because one is needed for every incoming message. */
const names = new WeakMap<PeerId, NodeId>();

/** Returns `undefined` if the string is not a DID with a valid Ed25519 key. */
export function toPeerId(node: NodeId): PeerId | undefined {
  const publicKey = decodeDid(node);
  if (publicKey === undefined) return undefined;
  try {
    return peerIdFromPublicKey(publicKeyFromRaw(publicKey));
  } catch {
    // The 32 bytes are not a point on the curve.
    return undefined;
  }
}

/** `undefined` for a peer whose key is not Ed25519: it cannot be a node. */
export function toNodeId(peer: PeerId): NodeId | undefined {
  if (peer.type === 'Ed25519' && !names.has(peer)) names.set(peer, encodeDid(peer.publicKey.raw));
  return names.get(peer);
}
