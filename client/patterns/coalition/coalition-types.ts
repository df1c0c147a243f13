/** The options, events and results of forming a coalition. */

import type { Did, MessageId } from '../../../protocol/brand.ts';
import type { Amount } from '../../../protocol/budget/amount.ts';
import type { Ceiling } from '../../../protocol/budget/index.ts';
import type { AskerCandidate, TeamOutcome, UnsignedOutcome } from '../../../protocol/coalition/index.ts';
import type { LivenessEvent } from '../../../protocol/machines/liveness.ts';
import type { AgentStore, MissingAgent, TeamContent } from '../../connection/index.ts';
import type { Space } from '../../space/index.ts';

export interface CoalitionInit {
  readonly goal: string;
  /** The required skills, up to 16. Each becomes one work item. */
  readonly skills: readonly (string | { readonly skill: string; readonly content?: TeamContent })[];
  /** The job description in the call for bids. @default the goal */
  readonly content?: TeamContent;
  /** The agents to call. @default those that semantic search finds for the skills */
  readonly to?: readonly Did[];
  /** The budget of the whole team. @default no limit */
  readonly budget?: Ceiling;
  /** The maximum team size. @default the number of skills */
  readonly sizeMax?: number;
  /** The minimum confidence of an eligible bid. @default 0 */
  readonly minConfidence?: number;
  /** How long an agent has to bid, in ms, besides its travel time. @default 2,000 */
  readonly bidMs?: number;
  /** How long an agent has to answer its invitation, in ms, besides the travel time. @default 3,000 */
  readonly formingMs?: number;
  /** The lease in ms. A member that is silent for longer loses its work, and a coordinator its role. @default 5,000 plus the travel time */
  readonly leaseMs?: number;
  /**
   * The verdict on a member's machine after which another bidder takes its place. With `suspect`, a stall of two seconds
   * can make a part run twice. `lost` also lengthens the default lease, so that it does not. @default only leases end a seat
   */
  readonly replaceWhen?: 'suspect' | 'lost';
  /** Gets the verdicts on the members' machines. */
  readonly onLiveness?: (event: LivenessEvent) => void;
  /** How long one item may take one member, ms. @default 60,000 */
  readonly itemMs?: number;
  /** Time limit of the whole coalition, ms. @default 300,000 */
  readonly endMs?: number;
  /** The policy of the team's space and its knowledge graph. */
  readonly policy?: Readonly<Record<string, unknown>>;
  /** Adds comparable bidders so that they share the items. By default, the team is as small as possible. */
  readonly isSpread?: boolean;
  readonly bonusOf?: (agent: Did) => number;
  readonly judge?: JudgeItem;
  readonly onEvent?: (event: CoalitionEvent) => void;
  /** Persists the coalition across restarts. @default in memory only */
  readonly store?: AgentStore;
  /** How many teams this one is inside of; set by a member's `form`. */
  readonly depth?: number;
}

/** A result that waits for the requester to accept or reject it. */
export interface ItemResult {
  readonly task: MessageId;
  readonly skill: string;
  readonly from: Did;
  readonly fencing: number;
  readonly content: TeamContent;
  readonly spent: Amount;
  readonly complete: boolean;
  /** Why it is not complete, such as `over-budget`. */
  readonly reason?: string;
}

export type ItemVerdict =
  | { readonly verdict: 'accept'; readonly quality?: number }
  | { readonly verdict: 'change'; readonly content?: TeamContent };

export type JudgeItem = (result: ItemResult) => ItemVerdict | Promise<ItemVerdict>;

export type CoalitionEvent =
  | { readonly kind: 'bid'; readonly from: Did }
  | { readonly kind: 'invited'; readonly agent: Did; readonly grant: Amount }
  | { readonly kind: 'joined' | 'left'; readonly agent: Did }
  | { readonly kind: 'coordinator'; readonly agent: Did; readonly term: number }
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
  /** A message that the state machine ignored, such as a result with a stale fencing number. */
  | { readonly kind: 'ignored'; readonly from: Did; readonly type: string; readonly reason: string }
  | { readonly kind: 'ended'; readonly outcome: UnsignedOutcome };

export interface CoalitionEnd {
  /** The outcome, signed by the requester, or by its node if the node holds the requester's key. */
  readonly outcome: UnsignedOutcome | TeamOutcome;
  /** Accepted results by skill. */
  readonly results: ReadonlyMap<string, ItemResult>;
}

export interface Coalition {
  /** The coalition's id, which is also the id of its space. */
  readonly id: MessageId;
  readonly space: Space;
  /** The called agents that neither bid nor refused. A resumed coalition does not know them. */
  readonly missing?: readonly MissingAgent[];
  members(): readonly Did[];
  coordinator(): Did | undefined;
  readonly ended: Promise<CoalitionEnd>;
  /** Ask one more agent in while work runs; it must not have bid before. */
  invite(candidate: AskerCandidate): void;
  /** Ends the coalition with the results that it has so far. */
  dissolve(): void;
  /** Stops running the coalition without ending it, as a crash would. `resumeCoalitions` continues it. */
  stop(): void;
}
