import { createPrivateKey, type KeyObject } from 'node:crypto';

/** What goes before the seed in the DER form of a key (RFC 8410 §7). */
const header = Buffer.from('302e020100300506032b657004220420', 'hex');

/** The Ed25519 key of a 32-byte seed. */
export function readPrivateKey(seed: Uint8Array): KeyObject {
  return createPrivateKey({ key: Buffer.concat([header, seed]), format: 'der', type: 'pkcs8' });
}
