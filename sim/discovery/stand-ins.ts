/** Fakes for the simulated index and for discovery tests: hash-based signing keys and record builders. */
import { createHash } from 'node:crypto';
import type { CapabilityDraft } from '../../discovery/capability-record.ts';
import type { Did } from '../../protocol/brand.ts';
import { AmpError } from '../../protocol/errors.ts';
import { encodeDid } from '../../protocol/identity/did.ts';
import type { Keys } from '../../protocol/ports.ts';

export function hashParts(...parts: (string | Uint8Array)[]): Uint8Array {
  const hash = createHash('sha256');
  for (const part of parts) hash.update(part);
  return new Uint8Array(hash.digest());
}

/** Derives a fake DID from a number. */
export function standInDid(number: number, kind = 'agent'): Did {
  return encodeDid(hashParts(`${kind} ${number}`));
}

/**
 * Creates fake keys whose signature is a hash of the DID and the data. They detect tampering by code that does not know
 * this function, and are 20 times faster than real keys. `own` restricts which keys can sign.
 */
export function createStandInKeys(own?: ReadonlySet<Did>): Keys {
  const signatureOf = (did: Did, bytes: Uint8Array) => {
    const first = hashParts('fake', did, bytes);
    return Uint8Array.from([...first, ...hashParts('again', first)]);
  };
  let created = 0;
  return {
    create: () => standInDid(created++, 'created'),
    has: (did) => own?.has(did) ?? true,
    sign(did, bytes) {
      if (own?.has(did) === false) throw new AmpError('AMP-1102', `No key of ${did} is here.`);
      return signatureOf(did, bytes);
    },
    verify(did, bytes, signature) {
      const right = signatureOf(did, bytes);
      return signature.length === 64 && right.every((byte, at) => byte === signature[at]);
    },
    hash: (bytes) => hashParts(bytes),
  };
}

export const hourMs = 3_600_000;
export const fakeNowMs = 1_800_000_000_000;
export const fakeMesh = 'test-mesh';

export function draftOf(
  agent: number,
  text: string,
  fields: Partial<CapabilityDraft> & { nowMs?: number } = {},
): CapabilityDraft {
  const { nowMs = fakeNowMs, ...rest } = fields;
  return {
    record: 'capability',
    mesh: fakeMesh,
    agent: standInDid(agent),
    node: standInDid(0, 'node'),
    capability: 'main',
    seq: 1,
    text,
    audience: 'mesh',
    createdAt: nowMs,
    expiresAt: nowMs + hourMs,
    ...rest,
  };
}
