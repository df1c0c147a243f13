/** Work as the handler of `serveWork` or of a skill sees it, however it was assigned. */

import type { Did, MessageId } from '../../protocol/brand.ts';
import type { RequestTerms } from '../../protocol/calls/index.ts';
import type { BidOffer, Cfp } from '../../protocol/contract-net/index.ts';
import type { FileReference } from '../../protocol/messages.ts';
import type { AgentStore, DeliveredOf, TeamContent } from '../connection/index.ts';
import type { Space } from '../space/index.ts';
import type { CallFacts, ResultFacts, TaskAdmission, WorkCall, WorkHand } from '../work/index.ts';
import type { CoalitionEnd, InnerCoalitionInit } from './coalition-types.ts';

export interface HandOnInit {
  /** @default the work's own */
  readonly content?: TeamContent;
  /** How long the other agent has to accept, in ms. @default 5,000 */
  readonly answerMs?: number;
}

/** One piece of work. */
export interface Work extends WorkHand {
  readonly id: MessageId;
  /** The requester. */
  readonly from: Did;
  readonly content: TeamContent;
  readonly attachments: readonly FileReference[];
  /** Knowledge graph claims related to the request, each as `{ id, text, status }`. */
  readonly known?: unknown;
  /** For a follow-up: the earlier turns, each as `{ role, text }`. */
  readonly conversation?: unknown;
  /** For a task of an A2A caller: the id that the tasks of one conversation share. */
  readonly contextId?: string | undefined;
  /** The git commit that the requester has checked out, if the requester named a commit. */
  readonly baseCommit?: string | undefined;
  /** The skills named in the call, or the single skill of this part of a team's job. */
  readonly skills: readonly string[];
  /** Higher with each attempt at the same work. */
  readonly fencing: number;
  /** Integer Unix ms. */
  readonly deadlineAt: number | undefined;
  /** True when a restart of this program interrupted the work: some of it may be done already. */
  readonly isResumed: boolean;
  /** The requested changes, if an earlier result was sent back for revision. */
  readonly revise: TeamContent | undefined;
  /** For team work: the team's space. */
  readonly space: Space | undefined;
  /** Reports progress from 0 to 1. */
  progress(share: number): void;
  /** Sends a partial result that the requester can use before the work ends. */
  partial(content: TeamContent): void;
  /** Adds metadata to the result, such as confidence or files. */
  note(facts: ResultFacts): void;
  /** @internal */
  readonly admission?: TaskAdmission | undefined;
  /** @internal Set if the work has come by mail. */
  readonly mail?: {
    readonly award: DeliveredOf<'award'>;
    readonly facts: CallFacts;
    readonly terms: RequestTerms;
    readonly call: Cfp | undefined;
  };
  /** Let another agent do it and wait for what it makes. @throws AmpError AMP-1407 when it does not take it or fails. */
  handOn(to: Did, init?: HandOnInit): Promise<TeamContent>;
  /** For team work: forms a nested team with part of the {@link WorkHand.left | remaining budget}. */
  form?(init: InnerCoalitionInit): Promise<CoalitionEnd>;
}

export interface WorkHandler {
  /** Whether work is for another handler of this agent. Such work is neither considered nor stored. */
  ignores?(content: TeamContent): boolean;
  /**
   * Decides whether to bid. Return `true` or a partial offer (the rest gets defaults), or `undefined` for no reply. If
   * omitted, the agent bids when its capabilities match. Direct awards skip this step.
   */
  consider?(call: WorkCall, from: Did): WorkAnswer | Promise<WorkAnswer>;
  /** Does the work and returns the result. A thrown error is reported as a failure. */
  work(work: Work): Promise<TeamContent> | TeamContent;
}

export type WorkAnswer = true | { readonly refuse: string } | Readonly<Partial<BidOffer>> | undefined;

export interface ServeWorkInit {
  /** Persists accepted work across restarts. @default in memory only */
  readonly store?: AgentStore;
  /** Maximum concurrent work. At the limit, the agent does not bid. @default 16 */
  readonly concurrencyMax?: number;
  /** @internal The handler has its own scope, space and count of work, as that of a defined agent has. */
  readonly isDefined?: boolean;
  /** @internal Limits the service to one way of assignment. */
  readonly only?: 'contracts' | 'coalitions' | 'handoffs';
  /** @internal Gives team work its `form`. */
  readonly form?: (work: Work, init: InnerCoalitionInit) => Promise<CoalitionEnd>;
}

export interface WorkService {
  readonly runningCount: number;
  /**
   * Starts no more work, and resolves when the running work is finished and reported. Call `stop` afterwards. With a store,
   * the next start takes up the tasks that have not begun.
   */
  drain(): Promise<void>;
  /** @internal Like `drain`, for an agent that has no next start. It first takes the tasks that are still on their way. */
  retire(): Promise<void>;
  /** Take no more, and abort what runs; with a store the next start takes it up. Idempotent. */
  stop(): void;
}
