/** Verifies signatures asynchronously with WebCrypto, in Node.js and in browsers. */
import type { Did } from '../../protocol/brand.ts';
import { fromBase64Url } from '../../protocol/bytes.ts';
import { BoundedMap } from '../../protocol/collections/bounded.ts';
import { decodeDid } from '../../protocol/identity/did.ts';
import type { SignatureClaim } from '../../protocol/signing/signing.ts';

/** The size of the cache of imported public keys. */
const keysMax = 4_096;

export type CheckSignature = (claim: SignatureClaim) => Promise<boolean>;

export function createChecker(): CheckSignature {
  const keys = new BoundedMap<Did, Promise<CryptoKey> | undefined>(keysMax);

  function keyOf(signer: Did): Promise<CryptoKey> | undefined {
    const known = keys.get(signer);
    if (known !== undefined) return known;
    const bytes = decodeDid(signer);
    if (bytes === undefined) return undefined;
    const key = crypto.subtle.importKey('raw', bytes as BufferSource, 'Ed25519', false, ['verify']);
    // Callers that await the key see the error. The cached promise must not cause an unhandled rejection.
    key.catch(() => undefined);
    keys.set(signer, key);
    return key;
  }

  return async ({ signer, bytes, sig }) => {
    const key = keyOf(signer);
    const signature = fromBase64Url(sig);
    if (key === undefined || signature?.length !== 64) return false;
    try {
      return await crypto.subtle.verify(
        'Ed25519',
        await key,
        signature as BufferSource,
        bytes as BufferSource,
      );
    } catch {
      // An invalid public key verifies nothing.
      return false;
    }
  };
}
