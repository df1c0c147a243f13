/**
 * The zod shapes of the contract net's message bodies, without the envelope fields (sender, id, time, signature). A
 * state machine receives a body only after its schema and signature have been checked.
 * @see FIPA Contract Net Interaction Protocol, SC00029H, 2002
 */
import * as z from 'zod';
import type { Did, MessageId, Sha256 } from '../brand.ts';
import { amountSchema, ceilingSchema } from '../budget/amount.ts';
import * as f from '../message-fields.ts';

/** Heuristic: a list of this many bids takes 40 KiB, well within one message. */
export const bidsPerCallMax = 256;
/** Heuristic: work that needs more skills should be split into several tasks. */
export const skillsPerCallMax = 16;

/** Typed as branded strings; at run time plain string schemas, so that JSON Schema can be derived. */
export const didField = f.did as unknown as z.ZodType<Did>;
export const hashField = f.sha256 as unknown as z.ZodType<Sha256>;
/** The task id, chosen by the requester. The pair (requester, task) identifies one contract. */
export const taskField = f.messageId as unknown as z.ZodType<MessageId>;
/** The fencing token. It increases with each award of a task, and results with a lower one are rejected. */
export const fencingField = f.count.min(1);
/** The placeholder bid hash of an award made without bidding. */
export const noBid = '0'.repeat(64) as Sha256;
const skills = z.array(f.line.min(1)).max(skillsPerCallMax);

const task = { task: taskField };
const fenced = { ...task, fencing: fencingField };

export const offerSchema = z.strictObject({
  /** The requested budget. `timeMs` is the promised duration. */
  cost: amountSchema,
  /** Expected quality of the result. */
  quality: f.share,
  /** How sure the bidder is that it will deliver. */
  confidence: f.share,
  skills,
  plan: f.content.optional(),
  /** The bidder's self-reported share of the task's context, used to choose a team's coordinator. */
  context: f.share.optional(),
});

export const contractBodies = {
  cfp: {
    ...task,
    content: f.content,
    skills,
    criteria: z.strictObject({
      rule: z.enum(['cost', 'time', 'quality', 'weighted']),
      /** The weights for the rule `weighted`. The weights need not add up to 1. */
      weights: z.strictObject({ cost: f.share, time: f.share, quality: f.share }).optional(),
    }),
    ceiling: ceilingSchema,
    minConfidence: f.share,
    /** The maximum team size, if the bids are for places in a team. `task` is then the coalition's id. */
    team: f.count.min(1).optional(),
    /** Only this many bids are accepted, in arrival order. A later bidder cannot claim that it was omitted. */
    bidsMax: z.int().min(1).max(bidsPerCallMax),
    /** The bidding deadline, by the requester's clock. */
    deadlineAt: f.unixMs,
    /** For sealed bids: the deadline for revealing the bids. */
    openUntil: f.unixMs.optional(),
    /** A winner that sends nothing for this long loses the award. */
    leaseMs: f.durationMs.min(1),
    /** The time at which the requester gives up. */
    endsAt: f.unixMs,
  },
  /** An open bid has `offer`. A sealed bid first sends `seal`, then `offer` and `nonce` after the deadline. */
  bid: {
    ...task,
    offer: offerSchema.optional(),
    seal: hashField.optional(),
    nonce: z.string().min(16).max(64).optional(),
  },
  refuse: { ...task, reason: f.line },
  /** Sent to every bidder, so that the winner starts work and the others learn that they lost. */
  award: {
    ...fenced,
    winner: didField,
    /** Hash of the winning bid. */
    bid: hashField,
    /** Every bid accepted before the deadline. */
    bids: z.array(z.strictObject({ bidder: didField, bid: hashField })).max(bidsPerCallMax),
    /** The budget granted to the winner, from the requester's ledger. */
    grant: amountSchema,
  },
  /** A winner turns its award down. */
  decline: { ...fenced, reason: f.line },
  progress: { ...fenced, share: f.share, content: f.content.optional() },
  partial: { ...fenced, content: f.content },
  result: {
    ...fenced,
    content: f.content,
    spent: amountSchema,
    /** False when the work stopped early; then `reason` says why (for example `over-budget`). */
    complete: z.boolean(),
    reason: f.line.optional(),
  },
  failure: { ...fenced, reason: f.line, spent: amountSchema },
  /** The requester ends the contract for the receiver. */
  cancel: { ...task, reason: z.enum(['done', 'withdrawn', 'no-award', 'failed', 'expired']) },
} as const;

type Bodies = { [Type in keyof typeof contractBodies]: z.infer<z.ZodObject<(typeof contractBodies)[Type]>> };

export type BidOffer = Readonly<z.infer<typeof offerSchema>>;
export type Cfp = Readonly<Bodies['cfp']>;
export type Bid = Readonly<Bodies['bid']>;
export type Refuse = Readonly<Bodies['refuse']>;
export type Award = Readonly<Bodies['award']>;
export type Decline = Readonly<Bodies['decline']>;
export type Progress = Readonly<Bodies['progress']>;
export type Partial = Readonly<Bodies['partial']>;
export type Result = Readonly<Bodies['result']>;
export type Failure = Readonly<Bodies['failure']>;
