/** The state key of a thin agent in a test. */
import { generateKeyPairSync, sign } from 'node:crypto';

export function createStateKey() {
  const { publicKey, privateKey } = generateKeyPairSync('ed25519');
  return {
    stateKey: publicKey.export({ format: 'jwk' }).x!,
    onPermit: (text: string) => sign(null, Buffer.from(text), privateKey).toString('base64'),
  };
}
