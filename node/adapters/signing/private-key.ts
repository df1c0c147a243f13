import { createPrivateKey, type KeyObject, sign } from 'node:crypto';
import { findSodium } from '../sodium.ts';

/** The DER prefix of an Ed25519 private key seed (RFC 8410 §7). */
const header = Buffer.from('302e020100300506032b657004220420', 'hex');

export type Sign = (bytes: Uint8Array) => Uint8Array;

/** The Ed25519 key of a 32-byte seed. */
export function readPrivateKey(seed: Uint8Array): KeyObject {
  return createPrivateKey({ key: Buffer.concat([header, seed]), format: 'der', type: 'pkcs8' });
}

/** Ed25519 is deterministic, so libsodium and OpenSSL make the same signatures. */
export function createSigner(seed: Uint8Array): Sign {
  const sodium = findSodium();
  if (sodium === undefined) {
    const key = readPrivateKey(seed);
    return (bytes) => new Uint8Array(sign(null, bytes, key));
  }
  const secret = new Uint8Array(64);
  const signature = new Uint8Array(64);
  sodium.crypto_sign_seed_keypair(new Uint8Array(32), secret, seed);
  return (bytes) => {
    sodium.crypto_sign_detached(signature, bytes, secret);
    return signature.slice();
  };
}
