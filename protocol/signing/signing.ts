/** Sign and check objects through the {@link Keys} port. */

import type { Did } from '../brand.ts';
import { fromBase64Url, toBase64Url, toHex, utf8 } from '../bytes.ts';
import type { Keys } from '../ports.ts';
import { mendTexts } from '../text/mend-texts.ts';
import { type SignatureDomain, signingBytes, toCanonicalJson } from './canonical.ts';

/** Brands a value whose signatures, including nested ones, have all been verified. */
declare const verified: unique symbol;
export type Verified<T> = T & { readonly [verified]: true };

/** A claim that `signer` signed `bytes`. */
export interface SignatureClaim {
  readonly signer: Did;
  readonly bytes: Uint8Array;
  /** Base64url of 64 bytes. */
  readonly sig: string;
}

/** Returns the object with `sig` added: `signer`'s base64url signature over it, under the domain tag. @see mendTexts */
export function signObject<T extends object>(
  keys: Keys,
  signer: Did,
  domain: SignatureDomain,
  object: T,
): T & { sig: string } {
  const signed = mendTexts(object);
  return {
    ...signed,
    sig: toBase64Url(keys.sign(signer, signingBytes(domain, signed as Record<string, unknown>))),
  };
}

export function checkSignature(keys: Pick<Keys, 'verify'>, claim: SignatureClaim): boolean {
  const signature = fromBase64Url(claim.sig);
  return signature?.length === 64 && keys.verify(claim.signer, claim.bytes, signature);
}

/** Returns the SHA-256 (hex) of an object's canonical JSON, which is the content id of records and messages. */
export function hashObject(keys: Pick<Keys, 'hash'>, object: unknown): string {
  return toHex(keys.hash(utf8(toCanonicalJson(object))));
}
