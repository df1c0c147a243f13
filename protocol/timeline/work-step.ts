/** What a requester reports to its own node about a coalition or a contract. No message holds its scores and reasons. */

import * as z from 'zod';
import { talliesForm } from '../auction/tallies.ts';
import * as f from '../message-fields.ts';
import { usageForm } from '../models/thinking.ts';

/** The most bids or ballots that the timeline lists one by one. The rest are only counted. */
export const listedMax = 8;
/** As long as the excerpts of other events. */
export const stepTextMax = 160;

const awardReason = z.enum([
  'only-bid',
  'best-score',
  'tie',
  'next-best',
  'less-busy',
  'reputation',
  'shared',
  'team-fit',
  'sooner',
  'pair',
]);
export type AwardReason = z.infer<typeof awardReason>;

const reportedBid = z.object({
  agent: f.did,
  confidence: f.share,
  score: z.number(),
  reputation: f.share.optional(),
  /** Why it goes last or cannot win, such as `slow` or `over-budget`. */
  handicap: f.name.optional(),
  price: z.number().min(0).optional(),
  /** The expected share of its results that pass the requester's check. */
  passRate: f.share.optional(),
  /** The expected share of its results that are rated as right. */
  rating: f.share.optional(),
  /** The time that the bidder promises. */
  timeMs: z.int().min(0).optional(),
  /** Set if the bidder is busy: the time until it expects a free place. */
  waitMs: z.int().min(0).optional(),
});
export type ReportedBid = z.infer<typeof reportedBid>;

export const workStepFields = {
  /** `absent` and `undecided` belong to a vote, whose space is the task. `reactions` warns of an agent's LLM calls. `checks` only stores `passRates`, and `llm` only adds the `usage` of one call to the agent's sum. */
  step: z.enum([
    'goal',
    'bids',
    'award',
    'result',
    'return',
    'drop',
    'end',
    'absent',
    'undecided',
    'usage',
    'reactions',
    'checks',
    'llm',
  ]),
  /** The goal in the step `goal`, the agents of a loop in `reactions`, and otherwise the name of a part. */
  text: z.string().max(stepTextMax).optional(),
  /** The best bids, the best first. */
  bids: z.array(reportedBid).max(listedMax).optional(),
  bidCount: f.count.optional(),
  /** Called agents that have made no bid on purpose. Needs the feature `causes`. */
  declined: z.array(f.did).max(listedMax).optional(),
  declinedCount: f.count.optional(),
  /** Called agents that neither bid nor refused. */
  missing: z.array(f.did).max(listedMax).optional(),
  missingCount: f.count.optional(),
  worker: f.did.optional(),
  because: awardReason.optional(),
  /** What the scores measure, unless that is the expected quality. */
  rule: f.name.optional(),
  score: z.number().optional(),
  /** The best other bidder that could have won. */
  rival: f.did.optional(),
  rivalScore: z.number().optional(),
  /** How long the part has waited for a place. */
  waitMs: z.int().min(0).optional(),
  /** The worker that had the part before. */
  replaces: f.did.optional(),
  /** Why a worker was dropped, or why the work ended. */
  cause: f.name.optional(),
  usage: usageForm.optional(),
  /** The node returns them to agents of the same name and token. Needs the feature `pass-rates`. */
  passRates: z.object({ skill: f.line, tallies: talliesForm }).optional(),
  /** With the step `end`: the facts from which the node signs the coalition's record. */
  team: z
    .object({
      goal: f.text,
      members: z.array(z.object({ agent: f.did, skills: z.array(f.line).max(16) })).max(31),
      /** The share of the parts that were done. */
      score: f.share,
    })
    .optional(),
};
export type WorkStep = z.infer<z.ZodObject<typeof workStepFields>>;
