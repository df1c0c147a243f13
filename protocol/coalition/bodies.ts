/**
 * The zod shapes of coalition messages, and the outcome record. Work inside a coalition uses the contract net messages:
 * `award`, `progress`, `result`, `failure`, `decline` and `review`.
 */
import * as z from 'zod';
import type { Did } from '../brand.ts';
import { amountSchema } from '../budget/amount.ts';
import { didField, fencingField, taskField } from '../contract-net/bodies.ts';
import * as f from '../message-fields.ts';
import { type SignatureDomain, signingBytes } from '../signing/canonical.ts';
import type { SignatureClaim } from '../signing/signing.ts';

/** Largest team, equal to the largest BFT roster. Larger groups need nested teams. */
export const coalitionSizeMax = 31;
/** The most items of one outcome, and the most skills of one call for bids. */
export const teamSkillsMax = 16;
const itemsMax = teamSkillsMax;

const coalition = { coalition: taskField };

/** A part of the work: one needed skill. */
export const itemSchema = z.strictObject({
  task: taskField,
  skill: f.line.min(1),
  content: f.content.optional(),
});

export const memberSchema = z.strictObject({
  agent: didField,
  skills: z.array(f.line).max(64),
  /** The bidder's context score, used to choose a coordinator. */
  context: f.share,
  reputation: f.share,
});

export const coalitionBodies = {
  /** From the requester: an invitation or a new roster. From a member: its claim to coordinate in a new term. */
  invite: {
    ...coalition,
    goal: f.text,
    items: z.array(itemSchema).min(1).max(itemsMax),
    /** The roster's version. The version increases with every change, and only the requester changes it. */
    version: f.count.min(1),
    members: z.array(memberSchema).max(coalitionSizeMax),
    /** Zero while the team is forming. */
    term: f.count,
    coordinator: didField.optional(),
    asker: didField,
    /** The items whose results the requester has accepted. */
    accepted: z.array(taskField).max(itemsMax),
    /** The receiver's budget. */
    grant: amountSchema,
    /** 0 for a coalition of agents, 1 for one inside that, and so on. */
    depth: f.count,
    leaseMs: f.durationMs.min(1),
    /** Time limit of an item. A holder that sends heartbeats but no result for this long loses it. */
    itemMs: f.durationMs.min(1),
    endsAt: f.unixMs,
  },
  accept: { ...coalition, version: f.count.min(1) },
  /** The requester's verdict on a result: accepted, or sent back for changes. */
  review: {
    of: taskField,
    fencing: fencingField,
    verdict: z.enum(['accept', 'change']),
    content: f.content.optional(),
  },
  dissolve: { ...coalition, reason: f.line, outcome: f.jsonObject.optional() },
} as const;

type Bodies = {
  [Type in keyof typeof coalitionBodies]: z.infer<z.ZodObject<(typeof coalitionBodies)[Type]>>;
};
export type AcceptInvite = Readonly<Bodies['accept']>;
export type WorkItem = Readonly<z.infer<typeof itemSchema>>;

/** A coalition's outcome, signed by its requester. Reputation and team history learn from it. */
export const teamOutcomeSchema = z.strictObject({
  record: z.literal('team-outcome'),
  mesh: f.name,
  coalition: taskField,
  asker: didField,
  goal: f.text,
  kind: z.enum(['result', 'partial', 'failure', 'void']),
  reason: f.line,
  members: z.array(didField).max(coalitionSizeMax),
  coordinators: z.array(didField).max(64),
  items: z
    .array(
      z.strictObject({
        task: taskField,
        skill: f.line,
        agent: didField.optional(),
        fencing: f.count,
        quality: f.share.optional(),
        /** Why an accepted result is not all that was asked for, for example `over-budget`. */
        shortfall: f.line.optional(),
      }),
    )
    .max(itemsMax),
  spent: amountSchema,
  startedAt: f.unixMs,
  at: f.unixMs,
  sig: z.string().regex(/^[A-Za-z0-9_-]{86}$/),
});
export type TeamOutcome = Readonly<z.infer<typeof teamOutcomeSchema>>;
export type UnsignedOutcome = Omit<TeamOutcome, 'sig'>;

export const outcomeDomain: SignatureDomain = 'amp/1/team-outcome';

export function outcomeSignature(record: TeamOutcome): SignatureClaim {
  return { signer: record.asker as Did, bytes: signingBytes(outcomeDomain, record), sig: record.sig };
}

export type { Did };
