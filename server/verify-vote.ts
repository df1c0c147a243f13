/** Checks the certificate of a vote in a program, without a node. */
import { createEd25519Keys } from '../node/adapters/ed25519-keys.ts';
import type { CertifiedVoter } from '../protocol/decisions/index.ts';
import { AmpError } from '../protocol/errors.ts';
import type { Store } from '../protocol/ports.ts';
import { verifyCertificateFile } from './verify-certificate.ts';

export interface VerifyVoteInit {
  /** The DIDs that must be exactly the voters, each with a proven key. Results of `find` work too. */
  readonly voters?: readonly (string | { readonly did: string })[];
  /** The least number of machines that must have cast the ballots, whatever the requester has demanded. */
  readonly machinesMin?: number;
}

export interface VerifiedVote {
  /** The vote's id. A certificate stays valid, so remember the ids on which you have acted. */
  readonly decision: string;
  readonly question: string;
  /** The method of counting, which the requester has chosen, or `byzantine`. */
  readonly rule: string;
  /** The option, or `undecided`. */
  readonly outcome: string;
  /** Why the count is undecided, such as `too-few-machines`. */
  readonly reason: string | undefined;
  /** The number of machines that cast the counted ballots, or `undefined` if the certificate does not show it. */
  readonly machineCount: number | undefined;
  /** The minimum that the requester has set. */
  readonly machinesMin: number | undefined;
  readonly toleratedFaults: number;
  readonly voters: readonly CertifiedVoter[];
  /** Whether the keys of all voters are proven. Otherwise anybody could have signed for them. */
  readonly isProven: boolean;
}

/**
 * Checks every signature of a vote's certificate, and recounts it.
 * @throws AmpError if it is invalid, holds no count, or does not prove the expected `voters` and `machinesMin`
 */
export function verifyVote(
  certificate: Readonly<Record<string, unknown>>,
  init: VerifyVoteInit = {},
): VerifiedVote {
  // A misspelt option must not switch the check off.
  const { voters: given, machinesMin, ...others } = init;
  const isMinimumValid = machinesMin === undefined || (Number.isInteger(machinesMin) && machinesMin >= 1);
  if (Object.keys(others).length > 0 || !Array.isArray(given ?? []) || !isMinimumValid) {
    throw new AmpError(
      'AMP-1502',
      '`verifyVote` takes a certificate, and then { voters: [DID, …], machinesMin: COUNT }.',
    );
  }

  const expected = given?.map((voter) => (typeof voter === 'string' ? voter : String(voter.did)));
  const checked = verifyCertificateFile(
    JSON.stringify(certificate ?? null),
    createCheckingKeys(),
    expected,
    machinesMin,
  );
  if (!checked.ok) {
    const { code, message, path } = checked.refusal;
    throw new AmpError(code, message, { path });
  }

  const { type, vote } = checked.value;
  if (vote === undefined) throw new AmpError('AMP-1852', 'The certificate holds no count of ballots.');

  const { outcome } = vote;
  const { decision } = vote.count;
  let reason: string | undefined;
  if (outcome.type === 'undecided') reason = outcome.reason;
  else if (outcome.type === 'tied') reason = 'tied';

  return {
    decision: decision.id,
    question: decision.question,
    rule: type === 'agreement' ? 'byzantine' : decision.rule.method,
    outcome: outcome.type === 'decided' ? outcome.option : 'undecided',
    reason,
    machineCount: vote.machineCount,
    machinesMin: vote.machinesMin,
    toleratedFaults: vote.toleratedFaults,
    voters: vote.voters,
    isProven: vote.isProven,
  };
}

/** Keys for verification only, backed by a no-op store and generator. */
export function createCheckingKeys(): ReturnType<typeof createEd25519Keys> {
  const store: Store = {
    get: () => undefined,
    scan: () => [],
    commit: () => undefined,
    close: () => undefined,
  };
  return createEd25519Keys({ store, rng: { uint32: () => 0, bytes: (count) => new Uint8Array(count) } });
}
