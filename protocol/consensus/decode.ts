/**
 * Encodes and decodes consensus messages. A certificate stores the common fields of its votes once, which more than
 * halves its size. Decoding returns a value or an error and never throws.
 */
import type { Sha256 } from '../brand.ts';
import { compileIfHot } from '../decode.ts';
import { accept, type Checked, refuse } from '../errors.ts';
import { toCanonicalJson } from '../signing/canonical.ts';
import {
  type Certificate,
  type CertificateWire,
  type ConsensusMessage,
  type ConsensusMessageWire,
  consensusMessageSchema,
  type Vote,
  valueLengthMax,
} from './records.ts';

/** Validates a message's schema and sizes. `readJsonObject` has already checked depth, key count and numbers. */
export function decodeConsensusMessage(input: unknown): Checked<ConsensusMessage> {
  const parsed = compileIfHot(consensusMessageSchema).safeParse(input);
  if (!parsed.success) {
    const issue = parsed.error.issues[0]!;
    return refuse('AMP-1005', `The consensus message is malformed: ${issue.message}.`, issue.path.join('.'));
  }
  const message = expandMessage(parsed.data);
  if (message === undefined) return refuse('AMP-1005', 'A certificate contains a malformed vote.', 'votes');
  const value = message.type === 'proposal' ? message.value : undefined;
  const proposed = message.type === 'certificate' ? message.proposed?.value : value;
  const length = proposed === undefined ? 0 : measureValue(proposed);
  if (length === undefined) return refuse('AMP-1005', 'A proposed value is not valid JSON.', 'value');
  if (length > valueLengthMax) {
    return refuse('AMP-1002', `A proposed value is longer than ${valueLengthMax} characters.`, 'value');
  }
  return accept(message);
}

/** Returns `undefined` for a value without a canonical form, such as the number 1e999. */
function measureValue(value: unknown): number | undefined {
  try {
    return toCanonicalJson(value).length;
  } catch {
    return undefined;
  }
}

/** Converts a message to its JSON wire form. */
export function encodeConsensusMessage(message: ConsensusMessage): ConsensusMessageWire {
  if (!('certificate' in message) && !('polkas' in message)) return message as ConsensusMessageWire;
  return {
    ...message,
    ...('certificate' in message && { certificate: encodeCertificate(message.certificate) }),
    ...(message.polkas && { polkas: message.polkas.map(encodeCertificate) }),
  } as ConsensusMessageWire;
}

function encodeCertificate({ kind, round, value, votes }: Certificate): CertificateWire {
  const { mesh, space, instance, roster } = votes[0]!;
  const signers = votes.map((vote) => ({
    voter: vote.voter,
    ...(kind === 'round' && { value: vote.value }),
    ...(vote.validRound >= 0 && { validRound: vote.validRound }),
    sig: vote.sig,
  }));
  return { kind, mesh, space, instance, roster, round, value, votes: signers };
}

function expandMessage(message: ConsensusMessageWire): ConsensusMessage | undefined {
  if (message.type === 'evidence' || message.type === 'undecided') return message as ConsensusMessage;
  const polkas = message.polkas?.map(expandCertificate);
  if (polkas?.includes(undefined)) return undefined;
  const proofs = polkas === undefined ? {} : { polkas: polkas as Certificate[] };
  if (message.type !== 'certificate') return { ...message, ...proofs } as ConsensusMessage;
  const certificate = expandCertificate(message.certificate);
  if (certificate === undefined) return undefined;
  return { ...message, ...proofs, certificate } as ConsensusMessage;
}

/** Rebuilds a certificate's full votes. Returns undefined if a vote would violate `voteSchema`. */
function expandCertificate(wire: CertificateWire): Certificate | undefined {
  const { kind, mesh, space, instance, roster, round, value } = wire;
  const type = kind === 'polka' ? 'prevote' : 'precommit';
  const votes: Vote[] = [];
  for (const signer of wire.votes) {
    const { voter, sig, validRound = -1 } = signer;
    const own = signer.value === undefined ? value : (signer.value as Sha256 | null);
    const hasOwnValue = signer.value !== undefined;
    const needsOwnValue = kind === 'round';
    if (hasOwnValue !== needsOwnValue) return undefined;
    const mayHaveValidRound = type === 'prevote' && own !== null;
    if (validRound >= round || (validRound >= 0 && !mayHaveValidRound)) return undefined;
    votes.push({
      record: 'vote',
      mesh,
      space,
      instance,
      roster,
      type,
      round,
      value: own,
      validRound,
      voter,
      sig,
    });
  }
  return { kind, round, value, votes };
}
