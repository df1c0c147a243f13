/** The signed records of a simple vote: the decision, its ballots, a tie-break and a person's approval. */
import * as z from 'zod';
import type { Did } from '../brand.ts';
import * as f from '../message-fields.ts';
import { type SignatureDomain, signingBytes } from '../signing/canonical.ts';
import type { SignatureClaim } from '../signing/signing.ts';

/** The largest electorate, limited by what fits in one certificate. A heuristic value. */
export const votersMax = 256;
/** As the `ballot` envelope allows. */
export const optionsMax = 32;
/** Integer weights keep sums exact on every machine. Heuristic: three digits give enough resolution. */
export const weightMax = 1_000;

const signature = z.string().regex(/^[A-Za-z0-9_-]{86}$/, 'is not valid base64url of 64 bytes');
const option = z.string().min(1).max(256);

/**
 * Voting rules. `majority` needs more than half of the voters, `weighted` more than half of the weight, `supermajority`
 * at least the given fraction of the voters, and `unanimity` all of them. For these rules, absent voters count as
 * against. `approval` and `ranked` compare only the ballots cast, once more than half of the weight has voted.
 */
export const ruleSchema = z.discriminatedUnion('method', [
  z.strictObject({ method: z.literal('majority') }),
  z.strictObject({ method: z.literal('weighted') }),
  z.strictObject({
    method: z.literal('supermajority'),
    /** As a fraction: two thirds are { numerator: 2, denominator: 3 }. */
    numerator: z.int().min(1).max(100),
    denominator: z.int().min(1).max(100),
  }),
  z.strictObject({ method: z.literal('unanimity') }),
  z.strictObject({ method: z.literal('approval') }),
  z.strictObject({ method: z.literal('ranked') }),
]);
export type DecisionRule = Readonly<z.infer<typeof ruleSchema>>;

const voterSchema = z.strictObject({
  did: f.did,
  /** The key that signs its ballot: its own DID, or the session key from its attachment record. */
  key: f.did,
  weight: z.int().min(1).max(weightMax),
});
export type Voter = Readonly<z.infer<typeof voterSchema>>;

/** The question, its electorate and its voting rule, signed by the requester before the first ballot. */
export const decisionSchema = z.strictObject({
  record: z.literal('decision'),
  mesh: f.name,
  space: f.spaceId,
  id: f.messageId,
  question: f.text,
  options: z.array(option).min(2).max(optionsMax),
  rule: ruleSchema,
  voters: z.array(voterSchema).min(1).max(votersMax),
  closesAt: f.unixMs,
  asker: f.did,
  /** The session key that signs for a requester that is not a voter and holds its own private key. */
  askerKey: f.did.optional(),
  /** A tie stays undecided. */
  tieBreak: z.literal(false).optional(),
  /** Where the requester's node saw the voters. Stored certificates up to 0.10.0 lack it. */
  machines: z
    .strictObject({
      /** For each voter, a number that the voters of one machine share, or 0 if its machine is unknown. */
      ofVoters: z.array(f.count).max(votersMax),
      /** A winner needs ballots from so many machines. */
      min: f.count.optional(),
    })
    .optional(),
  sig: signature,
});
export type DecisionRecord = Readonly<z.infer<typeof decisionSchema>>;

/** The voters and the requester, each with the key that signs for it. */
export function listSigners({
  voters,
  asker,
  askerKey = asker,
}: DecisionRecord): readonly Omit<Voter, 'weight'>[] {
  return voters.some(({ did }) => did === asker) ? voters : [...voters, { did: asker, key: askerKey }];
}

/** Returns a lookup from a voter or the requester to its signing key. */
export function keysOf(decision: DecisionRecord): (did: Did) => Did {
  const keys = new Map(listSigners(decision).map(({ did, key }) => [did, key as Did]));
  return (did) => keys.get(did) ?? did;
}

/** One voter's answer. */
export const ballotSchema = z.strictObject({
  record: z.literal('ballot'),
  mesh: f.name,
  space: f.spaceId,
  /** Hash of the decision record, so that a ballot answers one question only. */
  decision: f.sha256,
  voter: f.did,
  /** One option; for `approval` all approved ones; for `ranked` the best first. None: an abstention. */
  choice: z.array(option).max(optionsMax),
  /** The voter's nominee for breaking a tie. */
  leader: f.did.optional(),
  /** The voter's comment, shown to the person who decides if the vote does not. */
  opinion: f.line.optional(),
  sig: signature,
});
export type Ballot = Readonly<z.infer<typeof ballotSchema>>;

/** The elected leader's signed choice in a tie. */
export const tieBreakSchema = z.strictObject({
  record: z.literal('tie-break'),
  mesh: f.name,
  space: f.spaceId,
  decision: f.sha256,
  option,
  leader: f.did,
  sig: signature,
});
export type TieBreak = Readonly<z.infer<typeof tieBreakSchema>>;

/** A person's signed answer to a question that the agents could not or may not decide. */
export const approvalSchema = z.strictObject({
  record: z.literal('approval'),
  mesh: f.name,
  space: f.spaceId,
  decision: f.sha256,
  option,
  person: f.did,
  reason: f.line.optional(),
  at: f.unixMs,
  sig: signature,
});
export type Approval = Readonly<z.infer<typeof approvalSchema>>;

export const decisionDomains = {
  decision: 'amp/1/decision',
  ballot: 'amp/1/ballot',
  'tie-break': 'amp/1/tie-break',
  approval: 'amp/1/approval',
} as const satisfies Record<string, SignatureDomain>;

type Signed = DecisionRecord | Ballot | TieBreak | Approval;

/** Returns a record's signature to verify. `keyOf` maps a voter to its signing key. */
export function decisionSignature(record: Signed, keyOf: (did: Did) => Did = (did) => did): SignatureClaim {
  const bytes = signingBytes(decisionDomains[record.record], record);
  return { signer: keyOf(signerOf(record) as Did), bytes, sig: record.sig };
}

function signerOf(record: Signed): string {
  switch (record.record) {
    case 'decision':
      return record.asker;
    case 'ballot':
      return record.voter;
    case 'tie-break':
      return record.leader;
    case 'approval':
      return record.person;
  }
}
