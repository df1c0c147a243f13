/** Authors for the knowledge graph benchmark. */
import {
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  hash as hashOnce,
  type KeyObject,
} from 'node:crypto';
import type { Did } from '../../../protocol/brand.ts';
import { encodeDid } from '../../../protocol/identity/did.ts';

export const mesh = 'bench';
export const space = 'commons';

export interface BenchWriter {
  readonly did: Did;
  readonly privateKey: KeyObject;
  readonly publicKey: KeyObject;
}

export function hash(bytes: Uint8Array): Uint8Array {
  return hashOnce('sha256', bytes, 'buffer');
}

export function makeWriter(): BenchWriter {
  const { publicKey, privateKey } = generateKeyPairSync('ed25519');
  const raw = Buffer.from(publicKey.export({ format: 'jwk' }).x!, 'base64url');
  return {
    did: encodeDid(raw),
    privateKey: createPrivateKey(privateKey.export({ format: 'pem', type: 'pkcs8' })),
    publicKey: createPublicKey(publicKey.export({ format: 'pem', type: 'spki' })),
  };
}
