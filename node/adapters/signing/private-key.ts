import { createPrivateKey, type KeyObject } from 'node:crypto';

/** The DER prefix of an Ed25519 private key seed (RFC 8410 §7). */
const header = Buffer.from('302e020100300506032b657004220420', 'hex');

/** The Ed25519 key of a 32-byte seed. */
export function readPrivateKey(seed: Uint8Array): KeyObject {
  return createPrivateKey({ key: Buffer.concat([header, seed]), format: 'der', type: 'pkcs8' });
}
