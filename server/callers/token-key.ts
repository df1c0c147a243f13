/** The key that owns a token's stored calls and runs. */
import { createHmac, createPrivateKey, createPublicKey } from 'node:crypto';
import { type AgentKey, readAgentKey } from '../../client/connection/index.ts';

/** What precedes the seed of an Ed25519 key in PKCS #8 (RFC 8410). */
const pkcs8Prefix = Buffer.from('302e020100300506032b657004220420', 'hex');
/** A token has the same key on every node, so its client can follow a call through another one. */
export function deriveKey(token: string): Promise<AgentKey> {
  const key = Buffer.concat([pkcs8Prefix, createHmac('sha256', token).update('amp/1/http-calls').digest()]);
  const { x } = createPublicKey(createPrivateKey({ key, format: 'der', type: 'pkcs8' })).export({
    format: 'jwk',
  });
  return readAgentKey(`${x}.${key.toString('base64url')}`);
}
