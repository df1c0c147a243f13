/**
 * The certificate of a simple vote: the outcome with all its signed ballots, which a verifier recounts. It cannot prove
 * that no ballot was omitted, but an omitted voter can show its own signed ballot.
 */
import * as z from 'zod';
import { matchReceived } from '../decode.ts';
import { accept, type Checked, refuse } from '../errors.ts';
import type { Keys } from '../ports.ts';
import { attachmentSchema } from '../records.ts';
import { checkSignature, hashObject } from '../signing/signing.ts';
import { electLeader } from './leader.ts';
import {
  type Ballot,
  ballotSchema,
  type DecisionRecord,
  decisionSchema,
  decisionSignature,
  keysOf,
  type TieBreak,
  tieBreakSchema,
  votersMax,
} from './records.ts';
import { tally } from './tally.ts';

export const decisionOutcomeSchema = z.discriminatedUnion('type', [
  z.strictObject({ type: z.literal('decided'), option: z.string().max(256) }),
  z.strictObject({ type: z.literal('tied'), options: z.array(z.string().max(256)) }),
  z.strictObject({ type: z.literal('undecided'), reason: z.string().max(64) }),
]);
export type Outcome = Readonly<z.infer<typeof decisionOutcomeSchema>>;

export const ballotCertificateSchema = z.strictObject({
  certificate: z.literal('ballots'),
  decision: decisionSchema,
  ballots: z.array(ballotSchema).max(votersMax),
  /** Pairs of different ballots of one voter: evidence, and the reason why neither counts. */
  equivocations: z.array(z.tuple([ballotSchema, ballotSchema])).max(votersMax),
  tieBreak: tieBreakSchema.optional(),
  outcome: decisionOutcomeSchema,
  /** The proofs of the signers' keys, which `readKeyProofs` checks. Stored certificates up to 0.9.0 have none. */
  attachments: z.array(attachmentSchema).optional(),
});
export type BallotCertificate = Readonly<z.infer<typeof ballotCertificateSchema>>;

export interface CountedBallots {
  readonly decision: DecisionRecord;
  /** Every valid ballot received, in any order. */
  readonly ballots: readonly Ballot[];
  readonly tieBreak?: TieBreak | undefined;
}

/** Returns the hash that identifies a decision in its ballots. */
export function hashDecision(keys: Pick<Keys, 'hash'>, decision: DecisionRecord): string {
  return hashObject(keys, decision);
}

/** Counts the ballots, which {@link checkBallot} must have accepted, and builds the certificate. */
export function closeDecision(keys: Pick<Keys, 'hash'>, box: CountedBallots): BallotCertificate {
  const { counted, equivocations } = sortBallots(box);
  const ballots = counted;
  const outcome = findOutcome(keys, box.decision, ballots, box.tieBreak);
  return {
    certificate: 'ballots',
    decision: box.decision,
    ballots,
    equivocations,
    ...(box.tieBreak && { tieBreak: box.tieBreak }),
    outcome,
  };
}

/** Separates valid ballots from equivocations. A voter that signed two different ballots is not counted. */
function sortBallots({ decision, ballots }: CountedBallots): {
  counted: Ballot[];
  equivocations: [Ballot, Ballot][];
} {
  const counted: Ballot[] = [];
  const equivocations: [Ballot, Ballot][] = [];
  for (const { did } of decision.voters) {
    const own = ballots.filter((ballot) => ballot.voter === did);
    const other = own.find((ballot) => ballot.sig !== own[0]!.sig);
    if (own.length > 0 && other === undefined) counted.push(own[0]!);
    else if (other !== undefined) equivocations.push([own[0]!, other]);
  }
  return { counted, equivocations };
}

function findOutcome(
  keys: Pick<Keys, 'hash'>,
  decision: DecisionRecord,
  ballots: readonly Ballot[],
  tieBreak: TieBreak | undefined,
): Outcome {
  const result = tally(decision, ballots);
  if (result.type !== 'tied') return result;
  const options = [...result.options];
  const hash = hashDecision(keys, decision);
  const isLeader = tieBreak?.leader === electLeader(keys, decision, hash, ballots);
  if (!isLeader || !options.includes(tieBreak.option)) return { type: 'tied', options };
  return { type: 'decided', option: tieBreak.option };
}

/** Validates a ballot's decision, voter and choice. The runtime verifies its signature with `decisionSignature`. */
export function checkBallot(decision: DecisionRecord, decisionHash: string, ballot: Ballot): Checked<Ballot> {
  if (ballot.decision !== decisionHash || ballot.mesh !== decision.mesh || ballot.space !== decision.space) {
    return refuse('AMP-1855', 'The ballot answers another question.', 'decision');
  }
  if (!decision.voters.some((voter) => voter.did === ballot.voter)) {
    return refuse('AMP-1855', 'The voter is not in the electorate.', 'voter');
  }
  const { choice } = ballot;
  if (choice.some((option) => !decision.options.includes(option))) {
    return refuse('AMP-1855', 'The ballot names an option that was not offered.', 'choice');
  }
  if (new Set(choice).size !== choice.length) {
    return refuse('AMP-1855', 'The ballot names an option twice.', 'choice');
  }
  const { method } = decision.rule;
  if (choice.length > 1 && method !== 'approval' && method !== 'ranked') {
    return refuse('AMP-1855', 'The ballot names more than one option.', 'choice');
  }
  return accept(ballot);
}

/** Check a certificate offline: every signature, every ballot, and the outcome by counting again. It trusts the listed keys. */
export function verifyBallotCertificate(
  keys: Pick<Keys, 'verify' | 'hash'>,
  input: unknown,
): Checked<BallotCertificate> {
  const parsed = matchReceived(ballotCertificateSchema, input);
  if (!parsed.ok) return refuse('AMP-1852', 'The ballot certificate is malformed.', 'certificate');
  const certificate: BallotCertificate = parsed.value;
  const { decision, tieBreak } = certificate;
  const refusal = checkRecords(keys as Keys, certificate);
  if (refusal !== undefined) return refusal;
  const all = [...certificate.ballots, ...certificate.equivocations.flat()];
  const again = closeDecision(keys, { decision, ballots: all, tieBreak });
  const isEachOnce =
    again.ballots.length === certificate.ballots.length &&
    again.equivocations.length === certificate.equivocations.length;
  if (!isEachOnce) return refuse('AMP-1852', 'A voter is counted twice.', 'ballots');
  if (hashObject(keys, again.outcome) !== hashObject(keys, certificate.outcome)) {
    const found = JSON.stringify(again.outcome);
    return refuse('AMP-1856', `The ballots give ${found}.`, 'outcome');
  }
  return accept(certificate);
}

function checkRecords(keys: Keys, certificate: BallotCertificate): Checked<BallotCertificate> | undefined {
  const { decision, tieBreak } = certificate;
  const hash = hashDecision(keys, decision);
  const keyOf = keysOf(decision);
  if (new Set(decision.voters.map(({ did }) => did)).size !== decision.voters.length) {
    return refuse('AMP-1852', 'A voter is listed twice.', 'voters');
  }
  const ballots = [...certificate.ballots, ...certificate.equivocations.flat()];
  for (const ballot of ballots) {
    const checked = checkBallot(decision, hash, ballot);
    if (!checked.ok) return checked;
  }
  if (tieBreak !== undefined && tieBreak.decision !== hash) {
    return refuse('AMP-1855', 'The tie-break answers another question.', 'tieBreak');
  }
  if (tieBreak !== undefined && decision.tieBreak === false) {
    return refuse('AMP-1855', 'This vote allows no tie-break.', 'tieBreak');
  }
  for (const record of [decision, ...ballots, ...(tieBreak ? [tieBreak] : [])]) {
    if (checkSignature(keys, decisionSignature(record, keyOf))) continue;
    return refuse('AMP-1101', `A ${record.record} is not signed by the agent that it names.`, record.record);
  }
  return undefined;
}

/** The count inside any certificate, or `undefined` if BFT consensus agreed on none. */
export function findCount(value: unknown): BallotCertificate | undefined {
  if (typeof value !== 'object' || value === null) return undefined;
  if ('decision' in value && 'ballots' in value) return value as BallotCertificate;
  return Object.values(value).map(findCount).find(Boolean);
}
