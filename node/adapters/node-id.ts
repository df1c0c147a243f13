/** Converts between a node's DID and its libp2p peer id, which are two encodings of the same Ed25519 public key. */
import { publicKeyFromRaw } from '@libp2p/crypto/keys';
import type { PeerId } from '@libp2p/interface';
import { peerIdFromPublicKey, peerIdFromString } from '@libp2p/peer-id';
import type { NodeId } from '../../protocol/brand.ts';
import { BoundedCache } from '../../protocol/collections/bounded-cache.ts';
import { decodeDid, encodeDid } from '../../protocol/identity/did.ts';

/** Cache of conversions, because one is needed for every incoming message. */
const names = new WeakMap<PeerId, NodeId>();
/** Heuristic: the nodes that a node meets, at about 1 KiB each. */
const cachedMax = 2_048;
const peersByNode = new BoundedCache<NodeId, PeerId | undefined>(cachedMax);
const nodesByPeerText = new BoundedCache<string, NodeId | undefined>(cachedMax);

/** Returns `undefined` if the string is not a DID with a valid Ed25519 key. */
export function toPeerId(node: NodeId): PeerId | undefined {
  return peersByNode.get(node, () => readPeerId(node));
}

function readPeerId(node: NodeId): PeerId | undefined {
  const publicKey = decodeDid(node);
  if (publicKey === undefined) return undefined;
  try {
    // An id that is made from a key holds a view of a pooled buffer of 64 KiB. A parsed one has its own bytes.
    return peerIdFromString(peerIdFromPublicKey(publicKeyFromRaw(publicKey)).toString());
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

/** Converts a peer id string, as gossipsub uses them. Returns `undefined` if it names no node. */
export function parseNodeId(peer: string): NodeId | undefined {
  return nodesByPeerText.get(peer, () => {
    try {
      return toNodeId(peerIdFromString(peer));
    } catch {
      return undefined;
    }
  });
}
