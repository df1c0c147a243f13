/** The Ed25519 key that is derived from a token. Other nodes know only the token's hash, which does not give the key. */
import { createHmac, createPrivateKey, createPublicKey, sign } from 'node:crypto';
import { encodeDid } from '../../protocol/identity/did.ts';
import type { TokenKey } from '../permissions/index.ts';

/** RFC 8410: the PKCS #8 encoding of an Ed25519 private key is this prefix and the 32-byte seed. */
const pkcs8Prefix = Buffer.from('302e020100300506032b657004220420', 'hex');

export function deriveTokenKey(token: string): TokenKey {
  const seed = createHmac('sha256', token).update('amp/1/token-key').digest();
  const key = createPrivateKey({ key: Buffer.concat([pkcs8Prefix, seed]), format: 'der', type: 'pkcs8' });
  const did = encodeDid(Buffer.from(createPublicKey(key).export({ format: 'jwk' }).x!, 'base64url'));
  return { did, sign: (bytes) => sign(null, bytes, key) };
}
