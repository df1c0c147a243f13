/**
 * Loads the optional libsodium. It signs and verifies in about half of OpenSSL's time and needs no per-packet setup.
 */
import { createRequire } from 'node:module';

type Bytes = Uint8Array;
type Cipher = [associated: Bytes, nonce: Bytes, key: Bytes];

interface Sodium {
  crypto_scalarmult_base(into: Bytes, privateKey: Bytes): void;
  /** @throws Error for a key of the wrong length or of small order. */
  crypto_scalarmult(into: Bytes, privateKey: Bytes, publicKey: Bytes): void;
  crypto_sign_seed_keypair(publicKey: Bytes, secretKey: Bytes, seed: Bytes): void;
  crypto_sign_detached(into: Bytes, signed: Bytes, secretKey: Bytes): void;
  crypto_sign_verify_detached(signature: Bytes, signed: Bytes, publicKey: Bytes): boolean;
  crypto_aead_chacha20poly1305_ietf_encrypt(
    into: Bytes,
    text: Bytes,
    associated: Bytes,
    none: null,
    nonce: Bytes,
    key: Bytes,
  ): void;
  /** @throws Error when the tag does not match. */
  crypto_aead_chacha20poly1305_ietf_decrypt(into: Bytes, none: null, sealed: Bytes, ...cipher: Cipher): void;
}

let loaded: { readonly sodium?: Sodium } | undefined;

export function findSodium(): Sodium | undefined {
  try {
    loaded ??= { sodium: createRequire(import.meta.url)('sodium-native') };
  } catch {
    // The package is not installed, or has no build for this platform.
    loaded = {};
  }
  return loaded.sodium;
}
