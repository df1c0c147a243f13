/**
 * Implements `Keys` with a keyed hash instead of elliptic curves, which takes 2 µs instead of 100. Simulated peers can
 * verify it because a shared registry holds every secret. The ids look like real `did:key`s.
 */
import { hash as nodeHash, verify } from 'node:crypto';
import type { Did } from '../../protocol/brand.ts';
import { CompactMap } from '../../protocol/collections/compact-map.ts';
import { AmpError } from '../../protocol/errors.ts';
import { decodeDid, encodeDid } from '../../protocol/identity/did.ts';
import type { Keys, Rng, Store } from '../../protocol/ports.ts';

const keysBucket = 'keys';
const secretBytes = 32;
const signatureBytes = 64;

/** The secrets of one simulated world. Share one object between its peers, never between worlds. */
export interface SimKeyRegistry {
  /** Each key's secret, as a string with one character per byte. */
  readonly secrets: Map<Did, string>;
}

export function createSimKeyRegistry(): SimKeyRegistry {
  return { secrets: new Map() };
}

export interface SimKeysComponents {
  readonly registry: SimKeyRegistry;
  readonly rng: Rng;
  /** Where the node keeps its own secrets, so that they come back after a crash. */
  readonly store: Store;
}

export function createSimKeys(components: SimKeysComponents): Keys {
  return new HashKeys(components);
}

class HashKeys implements Keys {
  readonly #components: SimKeysComponents;
  /** The DIDs whose keys this node holds. Their secrets are in the registry. */
  readonly #own = new CompactMap<Did, true>();

  constructor(components: SimKeysComponents) {
    this.#components = components;
    const { registry, store } = components;
    for (const { key, value } of store.scan(keysBucket, '', '', Number.MAX_SAFE_INTEGER)) {
      if (!registry.secrets.has(key as Did)) registry.secrets.set(key as Did, toText(value as Uint8Array));
      this.#own.set(key as Did, true);
    }
  }

  create(): Did {
    const { registry, rng, store } = this.#components;
    const secret = rng.bytes(secretBytes);
    // The "public key" is a hash of the secret: 32 bytes that look like any other key.
    const did = encodeDid(hashBytes(secret));
    store.commit([{ bucket: keysBucket, key: did, value: secret }]);
    registry.secrets.set(did, toText(secret));
    this.#own.set(did, true);
    return did;
  }

  has(did: Did): boolean {
    return this.#own.has(did);
  }

  sign(did: Did, bytes: Uint8Array): Uint8Array {
    if (!this.#own.has(did)) {
      throw new AmpError('AMP-1102', `The private key of ${did} is not on this node.`, { did });
    }
    return keyedHash(this.#components.registry.secrets.get(did)!, bytes);
  }

  verify(did: Did, bytes: Uint8Array, signature: Uint8Array): boolean {
    const secret = this.#components.registry.secrets.get(did);
    if (signature.length !== signatureBytes) return false;
    if (secret === undefined) return verifyEd25519(did, bytes, signature);
    const expected = keyedHash(secret, bytes);
    return expected.every((byte, index) => signature[index] === byte);
  }

  hash(bytes: Uint8Array): Uint8Array {
    return hashBytes(bytes);
  }
}

/** A Python agent signs in its own process, with a real key. */
function verifyEd25519(did: Did, bytes: Uint8Array, signature: Uint8Array): boolean {
  const publicKey = decodeDid(did);
  if (publicKey === undefined) return false;

  const x = Buffer.from(publicKey).toString('base64url');
  return verify(null, bytes, { format: 'jwk', key: { kty: 'OKP', crv: 'Ed25519', x } }, signature);
}

/** 64 bytes: the hash of secret and message, then zeros. */
function keyedHash(secret: string, bytes: Uint8Array): Uint8Array {
  const input = Buffer.allocUnsafe(secret.length + bytes.length);
  for (let i = 0; i < secret.length; i++) input[i] = secret.charCodeAt(i);
  input.set(bytes, secret.length);
  const signature = new Uint8Array(signatureBytes);
  signature.set(nodeHash('sha256', input, 'buffer'));
  return signature;
}

export function hashBytes(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(nodeHash('sha256', bytes, 'buffer'));
}

function toText(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('latin1');
}
