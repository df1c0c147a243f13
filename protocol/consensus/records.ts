/**
 * The schemas of BFT consensus messages and certificates. Each signed record identifies its instance completely (S1),
 * so a vote cannot be replayed in another.
 */
import * as z from 'zod';
import type { Sha256 } from '../brand.ts';
import * as f from '../message-fields.ts';
import { rosterMax } from './quorum.ts';

/** The highest round that a message may name. Heuristic: with growing timeouts, the deadline comes long before. */
export const roundMax = 10_000;
/** The longest value as canonical JSON. A count of 256 ballots needs about 140,000 characters. */
export const valueLengthMax = 192 * 1024;
/** Maximum number of justifying polkas in one message, lowest round first. Heuristic: each takes one failed round. */
export const polkasMax = 32;

const round = z.int().min(0).max(roundMax);
/** A round, or -1 for none. */
const earlierRound = z.int().min(-1).max(roundMax);
const valueId = f.sha256 as unknown as z.ZodType<Sha256>;
const signature = z.string().regex(/^[A-Za-z0-9_-]{86}$/, 'is not valid base64url of 64 bytes');

/** What every signed record of an instance carries: network, space, instance and the roster's hash. */
const instanceName = { mesh: f.name, space: f.spaceId, instance: f.name, roster: valueId };

/**
 * A prevote or precommit. `value` is a value id, or null for nil. A prevote's `validRound` is the round of the polka
 * (prevote quorum) that justifies it, or -1 if none is needed. See "Accountability" in README.md.
 */
export const voteSchema = z
  .strictObject({
    record: z.literal('vote'),
    ...instanceName,
    type: z.enum(['prevote', 'precommit']),
    round,
    value: valueId.nullable(),
    validRound: earlierRound,
    voter: f.did,
    sig: signature,
  })
  .refine(
    (vote) => vote.validRound < vote.round,
    'a polka (a quorum of prevotes) must be older than the vote that cites it',
  )
  .refine(
    (vote) => vote.validRound === -1 || (vote.type === 'prevote' && vote.value !== null),
    'only a prevote for a value may cite a polka (a quorum of prevotes)',
  );
export type Vote = Readonly<z.infer<typeof voteSchema>>;
export type UnsignedVote = Omit<Vote, 'sig'>;
export type VoteType = Vote['type'];

/** The proposer of `round` proposes the value with this id; `validRound` as in arXiv 1807.04938, -1 when fresh. */
export const proposalSchema = z
  .strictObject({
    record: z.literal('vote-proposal'),
    ...instanceName,
    round,
    value: valueId,
    validRound: earlierRound,
    proposer: f.did,
    sig: signature,
  })
  .refine(
    (proposal) => proposal.validRound < proposal.round,
    'the valid round must be earlier than the round of the proposal',
  );
export type Proposal = Readonly<z.infer<typeof proposalSchema>>;
export type UnsignedProposal = Omit<Proposal, 'sig'>;

export const undecidedReasons = ['round-limit', 'deadline'] as const;

/** States that a member stopped without a decision and will never vote in this instance again, and reports its lock. */
export const undecidedSchema = z.strictObject({
  record: z.literal('undecided'),
  ...instanceName,
  round,
  lockedRound: earlierRound,
  lockedValue: valueId.nullable(),
  reason: z.enum(undecidedReasons),
  member: f.did,
  sig: signature,
});
export type Undecided = Readonly<z.infer<typeof undecidedSchema>>;
export type UnsignedUndecided = Omit<Undecided, 'sig'>;

/** The wire form of a certificate: the votes' common fields once, then each voter's signature and differing fields. */
const certificateSchema = z.strictObject({
  kind: z.enum(['polka', 'round', 'decision']),
  ...instanceName,
  round,
  value: valueId.nullable(),
  votes: z
    .array(
      z.strictObject({
        voter: f.did,
        /** Only in a round certificate, whose votes differ. */
        value: valueId.nullable().optional(),
        /** Present only if an earlier polka justifies the vote. */
        validRound: round.optional(),
        sig: signature,
      }),
    )
    .min(1)
    .max(rosterMax),
});
export type CertificateWire = Readonly<z.infer<typeof certificateSchema>>;

/**
 * A quorum of votes of one round. `polka`: prevotes for one value; `decision`: precommits for one value;
 * `round`: precommits for anything, which ends the round.
 */
export interface Certificate {
  readonly kind: 'polka' | 'round' | 'decision';
  readonly round: number;
  readonly value: Sha256 | null;
  readonly votes: readonly Vote[];
}

/** Two signed messages that an honest member would never both sign. Anyone can verify them (L10). */
export const evidenceSchema = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('double-vote'), first: voteSchema, second: voteSchema }),
  z.strictObject({ kind: z.literal('double-proposal'), first: proposalSchema, second: proposalSchema }),
  z.strictObject({ kind: z.literal('amnesia'), first: voteSchema, second: voteSchema }),
]);
export type Evidence = Readonly<z.infer<typeof evidenceSchema>>;

/** A proposed value and who proposed it: the value's id must be the hash of its canonical JSON (S13). */
export interface ProposedValue {
  readonly proposal: Proposal;
  readonly value: unknown;
}
/** The decoder checks the value, because the recursive `z.json()` would keep the schema from being compiled. */
const proposed = {
  proposal: proposalSchema,
  value: z.custom<z.core.util.JSONType>((value) => value !== undefined),
};
const polkas = z.array(certificateSchema).max(polkasMax).optional();

/** The wire schema of consensus messages. `decode.ts` converts to and from {@link ConsensusMessage}. */
export const consensusMessageSchema = z.discriminatedUnion('type', [
  z.strictObject({ type: z.literal('proposal'), ...proposed, polkas }),
  z.strictObject({ type: z.literal('vote'), vote: voteSchema, polkas }),
  z.strictObject({
    type: z.literal('certificate'),
    certificate: certificateSchema,
    proposed: z.strictObject(proposed).optional(),
    polkas,
  }),
  z.strictObject({ type: z.literal('evidence'), evidence: evidenceSchema }),
  z.strictObject({ type: z.literal('undecided'), undecided: undecidedSchema }),
]);

export type ConsensusMessageWire = z.infer<typeof consensusMessageSchema>;

type Polkas = { readonly polkas?: readonly Certificate[] | undefined };

/** A message between members, always sent directly. `polkas` justify the `validRound` values in its records. */
export type ConsensusMessage =
  | ({ readonly type: 'proposal' } & ProposedValue & Polkas)
  | ({ readonly type: 'vote'; readonly vote: Vote } & Polkas)
  | ({
      readonly type: 'certificate';
      readonly certificate: Certificate;
      readonly proposed?: ProposedValue | undefined;
    } & Polkas)
  | { readonly type: 'evidence'; readonly evidence: Evidence }
  | { readonly type: 'undecided'; readonly undecided: Undecided };
