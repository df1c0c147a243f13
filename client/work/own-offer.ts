/** The default bid of an agent without a `consider` handler: its announced capabilities, if they match the call. */
import { wordSimilarity } from '../../protocol/attention/index.ts';
import { type Amount, type Ceiling, mapAmount } from '../../protocol/budget/amount.ts';
import type { CapabilityAnnouncement, TeamContent } from '../connection/index.ts';

/** A call for bids, as a worker sees it. */
export interface WorkCall {
  readonly content: TeamContent;
  /** The required skills; empty for a handoff. */
  readonly skills: readonly string[];
  /** The total budget of all agents that work on it. */
  readonly ceiling: Ceiling;
  /** The number of seats, if the call is for a team. */
  readonly team?: number | undefined;
  /** How long the work may take, ms. */
  readonly workMs: number;
  /** @internal The `context` of its message. */
  readonly context?: Readonly<Record<string, unknown>> | undefined;
}

/** Minimum word overlap: half of the words of the shorter text. */
const similarityMin = 0.5;
/** Default cost bids when the call sets no ceiling: enough for a few LLM calls. */
const tokensMax = 100_000;
const moneyMicrosMax = 1_000_000;

/** Returns the requested skills that the agent has announced, or a refusal. */
export function offerOwn(
  capabilities: readonly CapabilityAnnouncement[],
  { content, skills }: WorkCall,
): { readonly skills: string[] } | { readonly refuse: string } {
  const own = capabilities.map(({ text, tags = [] }) => [text, ...tags].join(' '));
  const fits = (text: string) =>
    own.some((description) => wordSimilarity(description, text) >= similarityMin);
  const fitting = skills.filter(fits);
  const isMine = skills.length === 0 ? fits(JSON.stringify(content)) : fitting.length > 0;
  return isMine ? { skills: fitting } : { refuse: 'nothing that I announced' };
}

/** Estimates a cost for a bid: an equal share of the budget, or a small default if there is no limit. */
export function modestCost({ ceiling, team = 1, workMs }: WorkCall): Amount {
  // Bid no time if the team has no time budget, because it would limit the work needlessly.
  const timeMs = team > 1 && ceiling.timeMs === undefined ? 0 : workMs;
  const most = { tokens: tokensMax, moneyMicros: moneyMicrosMax, timeMs };
  return mapAmount((kind) =>
    Math.floor(Math.min((ceiling[kind] ?? Number.MAX_SAFE_INTEGER) / team, most[kind])),
  );
}
