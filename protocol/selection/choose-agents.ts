/** Applies the replaceable rules to the bids for one request. The requester's node runs this, with its own records. */
import * as z from 'zod';
import { AmpError } from '../errors.ts';
import type { Candidate, JudgedQuestion, Quality } from './candidate.ts';
import { type VotePlan, votePlanSchema } from './count-vote.ts';
import { planEqualVote, planVote, type VoteRule } from './plan-vote.ts';
import { type SelectionPolicy, selectAgents } from './select-agents.ts';

/** What a requester tells its node about one bid. */
export const bidFactsSchema = z.object({
  name: z.string().max(64),
  match: z.number().min(0),
  price: z.number().min(0),
  load: z.number().min(0),
  reads: z.number().min(0).max(1),
  model: z.string().max(64).optional(),
  edition: z.string().max(64).optional(),
  /** The agent only stands for this shared model, whose record it has. */
  sharedModel: z.string().max(200).optional(),
});
export type BidFacts = z.infer<typeof bidFactsSchema>;

export interface SelectionRules {
  readonly select?: SelectionPolicy | undefined;
  readonly vote?: VoteRule | undefined;
}

export interface Selection {
  /** One score for each bid. */
  readonly scores: readonly number[];
  /** The positions of the bids, the best first. For a vote, only the voters, in the order in which they are asked. */
  readonly order: readonly number[];
  readonly voting?: VotePlan;
}

export interface SelectionInput {
  readonly request: string;
  readonly bids: readonly BidFacts[];
  readonly qualities: readonly Quality[];
  readonly vote?: number | 'auto' | undefined;
  /** The judged questions of the bidders at these positions. */
  readonly listJudged: (positions: readonly number[]) => readonly JudgedQuestion[];
}

/** `--vote auto` chooses its voters from this many of the best bidders. */
export const autoVotersMax = 8;

/** @throws AmpError AMP-2405 if a replaced rule returns something invalid, and whatever that rule throws */
export function chooseAgents(input: SelectionInput, rules: SelectionRules = {}): Selection {
  const { request, bids, qualities, vote } = input;
  const round = Math.round(qualities.reduce((sum, { evidence }) => sum + evidence, 0) * 10);
  const candidates = bids.map(
    ({ edition: _, sharedModel: __, ...bid }, at): Candidate => ({
      ...bid,
      quality: qualities[at]!,
      lot: drawLot(`${round} ${bid.name} ${request}`),
    }),
  );
  const scores = (rules.select ?? selectAgents)(candidates);
  if (!Array.isArray(scores) || scores.length !== bids.length || !scores.every(Number.isFinite)) {
    throw new AmpError('AMP-2405', 'The rule "select" must return one finite number for each candidate.');
  }
  const ranked = [...bids.keys()].sort(
    (a, b) => scores[b]! - scores[a]! || candidates[b]!.lot - candidates[a]!.lot,
  );
  if (vote === undefined || bids.length === 0) return { scores, order: ranked };
  const seated = ranked.slice(0, vote === 'auto' ? autoVotersMax : vote);
  const rule = vote === 'auto' ? (rules.vote ?? planVote) : planEqualVote;
  const { order, ...plan } = rule(
    seated.map((at) => candidates[at]!),
    input.listJudged(seated),
  );
  const voting = votePlanSchema.safeParse(plan).data;
  const voters = new Set(Array.isArray(order) ? order.flatMap((place) => seated[place] ?? []) : []);
  if (voters.size === 0 || voters.size !== order.length || voting?.weights.length !== voters.size) {
    throw new AmpError(
      'AMP-2405',
      'The rule "vote" must return `order`, a list of positions of candidates, and as many `weights` from 1 to 1,000.',
    );
  }
  return { scores, order: [...voters], voting };
}

/**
 * A number from 0 to 1 that looks random, so that no name wins every tie. The same request with the same evidence gets
 * the same team, which lets recorded LLM calls be replayed. FNV-1a, with the finaliser of MurmurHash3.
 */
function drawLot(text: string): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < text.length; at++) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return ((hash ^ (hash >>> 16)) >>> 0) / 2 ** 32;
}
