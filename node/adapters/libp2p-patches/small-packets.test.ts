import { nodeCrypto } from '@libp2p/noise/crypto';
import { describe, expect, it } from 'vitest';
import { findSodium } from '../sodium.ts';
import { createNoiseCrypto } from './small-packets.ts';

const counting = (length: number) => Uint8Array.from({ length }, (_, at) => at);
const hex = (bytes: { subarray(): Uint8Array }) => Buffer.from(bytes.subarray()).toString('hex');

describe.each([0, 32])('the cipher of links, with %i associated bytes', (associatedBytes) => {
  const cipher = [counting(12), counting(associatedBytes), counting(32)] as const;
  const { chaCha20Poly1305Encrypt: encrypt, chaCha20Poly1305Decrypt: decrypt } = createNoiseCrypto();

  it.each([0, 1, 1_300, 65_519])('matches the cipher of a node without libsodium, at %i bytes', (length) => {
    expect(findSodium()).toBeDefined();
    const text = counting(length);
    const theirs = nodeCrypto.chaCha20Poly1305Encrypt(text, ...cipher).subarray();
    expect(hex(encrypt(text, ...cipher))).toBe(hex(theirs));
    expect(hex(decrypt(theirs, ...cipher))).toBe(hex(text));
    // Noise decrypts in place.
    expect(hex(decrypt(theirs, ...cipher, theirs.subarray(0, length)))).toBe(hex(text));
  });

  it('refuses a packet that was changed or cut short', () => {
    const sealed = encrypt(counting(40), ...cipher).subarray();
    for (let at = 0; at < sealed.length; at++) {
      expect(() => decrypt(sealed.with(at, sealed[at]! ^ 1), ...cipher)).toThrow();
      expect(() => decrypt(sealed.subarray(0, at), ...cipher)).toThrow();
    }
  });
});
