/** The options, events and results of forming a coalition. */

import type { Did, MessageId } from '../../protocol/brand.ts';
import type { Amount, Ceiling } from '../../protocol/budget/amount.ts';
import type { TeamOutcome, UnsignedOutcome } from '../../protocol/coalition/index.ts';
import type { AgentStore, MissingAgent, TeamContent } from '../connection/index.ts';
import type { Space } from '../space/index.ts';

export interface CoalitionInit {
  readonly goal: string;
  /** The required skills, up to 16. Each becomes one work item. */
  readonly skills: readonly (string | { readonly skill: string; readonly content?: TeamContent })[];
  /** The job description in the call for bids. @default the goal */
  readonly content?: TeamContent;
  /** The agents to call. @default those that semantic search finds for the skills */
  readonly to?: readonly Did[];
  /** The budget of the whole team, of which each item has an equal share. @default no limit */
  readonly budget?: Ceiling;
  /** The minimum confidence of an eligible bid. @default 0 */
  readonly minConfidence?: number;
  /** How long an agent has to bid, in ms, besides its travel time. @default 2,000 */
  readonly bidMs?: number;
  /** A member that is silent for longer loses its work, in ms, besides the travel time. @default 5,000 */
  readonly leaseMs?: number;
  /** How long one item may take one member, ms. @default 60,000 */
  readonly itemMs?: number;
  /** Time limit of the whole coalition, ms. @default 300,000 */
  readonly endMs?: number;
  /** The policy of the team's space and its knowledge graph. */
  readonly policy?: Readonly<Record<string, unknown>>;
  readonly judge?: JudgeItem;
  readonly onEvent?: (event: CoalitionEvent) => void;
  /** Persists the coalition across restarts. @default in memory only */
  readonly store?: AgentStore;
}

export type InnerCoalitionInit = Omit<CoalitionInit, 'store'>;

/** A result that waits for the requester to accept or reject it. */
export interface ItemResult {
  readonly task: MessageId;
  readonly skill: string;
  readonly from: Did;
  readonly fencing: number;
  readonly content: TeamContent;
  readonly spent: Amount;
  readonly complete: boolean;
  /** Why the item is not complete, such as `over-budget`. */
  readonly reason?: string;
}

export type ItemVerdict =
  | { readonly verdict: 'accept'; readonly quality?: number }
  | { readonly verdict: 'change'; readonly content?: TeamContent };

export type JudgeItem = (result: ItemResult) => ItemVerdict | Promise<ItemVerdict>;

export type CoalitionEvent =
  | { readonly kind: 'bid'; readonly from: Did }
  | {
      readonly kind: 'awarded';
      readonly task: MessageId;
      readonly skill: string;
      readonly agent: Did;
      readonly fencing: number;
    }
  | {
      readonly kind: 'accepted' | 'returned';
      readonly skill: string;
      readonly agent: Did;
      readonly fencing: number;
    }
  | { readonly kind: 'ended'; readonly outcome: UnsignedOutcome };

export interface CoalitionEnd {
  /**
   * The outcome has a `sig` if the requester holds its own key. Otherwise the requester's node signs only the
   * copy in the space's `dissolve`.
   */
  readonly outcome: UnsignedOutcome | TeamOutcome;
  /** Accepted results by skill. */
  readonly results: ReadonlyMap<string, ItemResult>;
  /** The called agents that neither bid nor refused. */
  readonly missing: readonly MissingAgent[];
}

export interface Coalition {
  /** The coalition's id, which is also the id of its space. */
  readonly id: MessageId;
  readonly space: Space;
  /** The agents that have won an item so far. */
  members(): readonly Did[];
  readonly ended: Promise<CoalitionEnd>;
  /** Ends the coalition with the results that it has so far. */
  dissolve(): void;
  /** Stops running the coalition without ending it, as a crash would. `resumeCoalitions` continues it. */
  stop(): void;
}
