/** What every member of a job works with, whether it follows rules or calls an LLM. */

import type { Agent, AgentStore } from '../../../../client/connection/index.ts';
import type { Space } from '../../../../client/space/index.ts';
import type { Did } from '../../../../protocol/brand.ts';
import type { Spending } from '../../../../protocol/budget/spending.ts';
import type { Payer } from '../../../../protocol/calls/index.ts';
import type { Contribution, JobConcern, JobView } from '../../../../protocol/job/job-view.ts';
import type { JobMessage, OwnBid } from '../../../../protocol/job/messages.ts';
import type { FileReference, Requirement } from '../../../../protocol/messages.ts';
import type { CallsInit } from './calls.ts';
import type { Claims } from './claims.ts';
import type { Heartbeat } from './heartbeat.ts';

/** A request, as an expert sees it when deciding whether to offer. */
export interface Intent {
  readonly query: string;
  readonly files: readonly FileReference[];
  readonly context: Readonly<Record<string, unknown>>;
  readonly asker: Did;
  /** How near the node found the intent to the agent's own capabilities, 0 to 1. */
  readonly similarity: number;
  /** The id and the `trace` of the message that asked. Set whenever `runExpert` asks. */
  readonly ask?: { readonly id: string; readonly trace: string | undefined };
  /** Aborts when the time to evaluate the request is over. `runExpert` always sets it. */
  readonly signal?: AbortSignal;
  /** Reports LLM usage for evaluating the request. Always set by `runExpert`. */
  spend?(used: Spending): void;
}

export interface Offer {
  readonly confidence: number;
  readonly offer: string;
  /** Parts of the deliverable that this expert would make. */
  readonly provides: readonly Requirement[];
  /** Parts that the job needs from other agents. */
  readonly requires?: readonly Requirement[];
  /**
   * The attached files that the agent would use; empty if it needs none. If omitted, the requester is not warned about
   * unread files.
   */
  readonly reads?: readonly FileReference[];
  /** This part is the whole answer, so no other agent needs to join. */
  readonly suffices?: boolean;
  /** Set by an LLM agent, which bids for a place in a team with a lead instead of promising a part. */
  readonly bid?: OwnBid;
}

/** An entry that an expert posts in the space. */
export interface Action {
  readonly type: 'proposal' | 'build_on' | 'revise' | 'concern' | 'question' | 'answer';
  readonly content: string | Readonly<Record<string, unknown>>;
  readonly parent?: string;
  readonly references?: readonly string[];
  readonly meets?: readonly string[];
  readonly confidence?: number;
  readonly supersedes?: string;
  readonly concern?: string;
  readonly severity?: JobConcern['severity'];
  readonly attachments?: readonly FileReference[];
  /**
   * True if the contribution depends only on the request, the files and the agent's announced version. @default the
   * expert's `isPure`
   */
  readonly cacheable?: boolean;
}

export type Verdict = { readonly verdict: 'accept' } | { readonly verdict: 'change'; readonly why: string };

export interface Bidder {
  /** Evaluates a request. Returns an offer, or `undefined` to make none. */
  judge(intent: Intent): Offer | undefined | Promise<Offer | undefined>;
}

/** One call that the requester's budget pays for. */
export interface GrantedCall {
  readonly view: JobView;
  /** The job's space. It is always set in a running job. */
  readonly space?: Space;
  readonly agent: Agent;
  /** Aborts when the job ends, or when a concern about the running work arrives. */
  readonly signal: AbortSignal;
  /** Reports the usage of an LLM call. It counts as one call unless `calls` is set. */
  spend(used: Spending): void;
  /** Reports a running call until the returned function is called. It counts as spent if the job or the agent ends first. */
  readonly beginCall?: ((atLeast: Spending) => () => void) | undefined;
  /** The budget that the requester has granted for this call; `undefined` if the job has no budget. */
  readonly budget: Spending | undefined;
  /** @internal */
  readonly direct?: DirectLink | undefined;
}

/** A member's connection to the requester of a direct job. */
export interface DirectLink {
  /** The W3C `traceparent` of the requester's call. */
  readonly trace: string | undefined;
  readonly payer: Payer | undefined;
  send(message: JobMessage): void;
  /** Ends this membership, so that the job starts again in a space. The agent's journal keeps the finished steps. */
  requireSpace(): never;
}

/** One agent's part in one job. It keeps the lease, the heartbeats and the budget, and leaves the work to its user. */
export interface Membership {
  readonly agent: Agent;
  readonly space: Space;
  /** Aborts when the job ends. */
  readonly signal: AbortSignal;
  /** Set in a direct job, whose `space` is only in memory. It has no knowledge graph, traces or contracts. */
  readonly direct: DirectLink | undefined;
  readonly claims: Claims;
  readonly heartbeat: Heartbeat;
  /** The contributions that this agent has reviewed. */
  readonly reviewed: ReadonlySet<string>;
  isCoordinator(): boolean;
  /** Calls `listener` after each change of the space, from the time when this member has the whole log. */
  onChange(listener: () => void): void;
  /** Runs `work` while this agent holds the coordinator lease. Its signal aborts when the lease is lost. */
  onLease(work: (signal: AbortSignal) => Promise<void>): void;
  /** Calls `integrate` on the coordinator when no member has combined the parts. */
  onLooseParts(integrate: (parts: readonly Contribution[]) => Promise<void>): void;
  /** Delays all work until `isAwake` first returns true. */
  sleepUntil(isAwake: () => boolean): void;
  /** Makes one call with a grant from the requester's budget. @throws BudgetUsedUp */
  run<T>(signal: AbortSignal, call: (granted: GrantedCall) => T | Promise<T>): Promise<T>;
  /** Sends heartbeats about these ids until the returned function is called. */
  hold(about: readonly string[]): () => void;
  /** Posts the actions, except a first version of a part that another member has already made. */
  post(actions: readonly Action[]): Promise<void>;
  postNote(message: JobMessage): Promise<void>;
  /** Sends a piece of the draft, or `finished`, to the requester alone. */
  notifyRequester(message: Pick<JobMessage, 'draft' | 'finished'>): Promise<unknown>;
  postVerdict(contribution: Contribution, verdict: Verdict): Promise<void>;
  /** Checks the form of contributions that stay unreviewed. Call it when this agent has nothing else to do. */
  checkUnreviewed(): void;
  /** Tells the team, once for each id, that this agent will not do these. `reason` is an error or a text. */
  giveUp(about: readonly string[], reason: unknown): Promise<void>;
  /** Bytes of an attached file, fetched once. */
  read(file: FileReference): Promise<Uint8Array>;
  onNote(note: string): void;
  onProblem(error: unknown): void;
}

export interface MemberInit extends CallsInit {
  /** The agent ignores the requests and invitations of other agents. @default it accepts all */
  readonly accepts?: (requester: string) => boolean;
  /** Stores the agent's open jobs, so that it resumes them after a restart. @default no storage */
  readonly store?: AgentStore;
  /** Receives progress notes for logging. */
  readonly onNote?: (note: string) => void;
  /**
   * Called once per kind of failure, for the agent's author.
   * @default a line on stderr, unless `onNote` is set
   */
  readonly onProblem?: (problem: string) => void;
  /**
   * How long a contribution may stay unreviewed before the member with the highest context score checks it, in ms.
   * @default 400
   */
  readonly reviewGraceMs?: number;
  /** The agent leaves a job whose requester has been offline for this long, in ms. @default 60,000 */
  readonly askerAwayMs?: number;
  readonly onJobEnd?: (space: string) => void;
}
