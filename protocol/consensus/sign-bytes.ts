/**
 * Fast serialization of the bytes to sign. The result equals `signingBytes` in protocol/signing/canonical.ts, which a test
 * checks. Listing the keys in sorted order lets `JSON.stringify` do the work, since RFC 8785 and ECMAScript agree on
 * strings and integers.
 */
import type { Did } from '../brand.ts';
import { pooledUtf8, toBase64Url } from '../bytes.ts';
import type { Keys } from '../ports.ts';
import type { SignatureDomain } from '../signing/canonical.ts';
import type { UnsignedProposal, UnsignedUndecided, UnsignedVote } from './records.ts';

export const voteDomain: SignatureDomain = 'amp/1/vote';
export const proposalDomain: SignatureDomain = 'amp/1/vote-proposal';
export const undecidedDomain: SignatureDomain = 'amp/1/undecided';

export function voteBytes(vote: UnsignedVote): Uint8Array {
  const { instance, mesh, record, roster, round, space, type, validRound, value, voter } = vote;
  const sorted = { instance, mesh, record, roster, round, space, type, validRound, value, voter };
  return pooledUtf8(`${voteDomain}\n${JSON.stringify(sorted)}`);
}

export function proposalBytes(proposal: UnsignedProposal): Uint8Array {
  const { instance, mesh, proposer, record, roster, round, space, validRound, value } = proposal;
  const sorted = { instance, mesh, proposer, record, roster, round, space, validRound, value };
  return pooledUtf8(`${proposalDomain}\n${JSON.stringify(sorted)}`);
}

export function undecidedBytes(undecided: UnsignedUndecided): Uint8Array {
  const { instance, lockedRound, lockedValue, member, mesh, reason, record, roster, round, space } =
    undecided;
  const sorted = { instance, lockedRound, lockedValue, member, mesh, reason, record, roster, round, space };
  return pooledUtf8(`${undecidedDomain}\n${JSON.stringify(sorted)}`);
}

type Unsigned = UnsignedVote | UnsignedProposal | UnsignedUndecided;

/** Returns the bytes to sign for any consensus record. */
export function recordBytes(record: Unsigned): Uint8Array {
  if (record.record === 'vote') return voteBytes(record);
  return record.record === 'vote-proposal' ? proposalBytes(record) : undecidedBytes(record);
}

/**
 * Performs a `sign` effect. `signer` is the member's key in the roster.
 * @throws AmpError AMP-1102 if the private key is not available.
 */
export function signRecord<T extends Unsigned>(
  keys: Pick<Keys, 'sign'>,
  signer: Did,
  record: T,
): T & { sig: string } {
  return { ...record, sig: toBase64Url(keys.sign(signer, recordBytes(record))) };
}
