/**
 * libsodium checks a signature in under half of OpenSSL's time. It is optional and may be stricter,
 * so only its yes counts: nodes with and without it agree on what is a signature.
 */
import { createRequire } from 'node:module';

type Verify = (signature: Uint8Array, bytes: Uint8Array, publicKey: Uint8Array) => boolean;

let verify: Verify | undefined;

/** False says nothing: ask OpenSSL then. */
export const isSurelySigned: Verify = (signature, bytes, publicKey) => {
  verify ??= loadVerify();
  return verify(signature, bytes, publicKey);
};

function loadVerify(): Verify {
  try {
    const sodium = createRequire(import.meta.url)('sodium-native');
    return (signature, bytes, publicKey) => sodium.crypto_sign_verify_detached(signature, bytes, publicKey);
  } catch {
    // Left out at the installation, or not built for this system.
    return () => false;
  }
}
