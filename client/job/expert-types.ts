/** The `Expert` interface: its inputs, its view of a job, and its actions. */

import type { Did } from '../../protocol/brand.ts';
import type { Contribution, JobConcern, JobView } from '../../protocol/job/job-view.ts';
import type { OwnBid } from '../../protocol/job/messages.ts';
import type { FileReference, Requirement } from '../../protocol/messages.ts';
import type { Agent, AgentStore } from '../connection/index.ts';
import type { ContextInbox, InboxInit, Space } from '../space/index.ts';
import type { OpenWork, VolunteerInit } from './attention.ts';
import type { CallsInit } from './calls.ts';
import type { Spending } from './spending.ts';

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

/** An expert's view of the job, and the operations available to it. */
export interface Situation {
  readonly view: JobView;
  /** The job's space. `runExpert` always sets it. */
  readonly space?: Space;
  /** The current contributions of all members, without those that were revised or withdrawn. */
  readonly standing: readonly Contribution[];
  /** This agent's current contributions. */
  readonly mine: readonly Contribution[];
  readonly self: Did;
  readonly agent: Agent;
  /** Unprocessed changes of the job, most relevant first, with a count of dropped ones. */
  readonly inbox: ContextInbox;
  /** Whether this agent holds the lease to coordinate. */
  readonly isCoordinator: boolean;
  /** Aborts when the job ends, or when a concern about the running work arrives. */
  readonly signal: AbortSignal;
  /**
   * Claims these requirements or other named items before starting work. Resolves with false if another agent claimed
   * one first.
   */
  announce(about: readonly string[]): Promise<boolean>;
  /** Reports that these parts are blocked on others. An empty `on` clears it. */
  sayBlocked(about: readonly string[], on: readonly string[]): Promise<void>;
  /**
   * Confirms that a contribution needs no revision although its inputs changed. `on` lists the revisions that were
   * checked.
   */
  confirm(contribution: string, on: readonly string[]): Promise<void>;
  /** Schedules another call after `ms`, even if nothing changes. */
  lookAgainIn(ms: number): void;
  /** Reports the usage of an LLM call. It counts as one call unless `calls` is set. */
  spend(used: Spending): void;
  /** Reports a running call until the returned function is called. It counts as spent if the job or the agent ends first. */
  readonly beginCall?: ((atLeast: Spending) => () => void) | undefined;
  /** The budget that the requester has granted for this call; `undefined` if the job has no budget. */
  readonly budget: Spending | undefined;
  /** Abandons these requirements or concerns with a reason, so that the team stops waiting for them. */
  giveUp(about: readonly string[], reason: string): Promise<void>;
  /** Bytes of an attached file, fetched once. */
  read(file: FileReference): Promise<Uint8Array>;
  /** Uploads bytes and returns a reference to attach to an action. */
  keep(name: string, mediaType: string, bytes: Uint8Array): Promise<FileReference>;
}

/** An expert's handle on one job, for an expert that schedules its work itself. */
export interface Seat {
  readonly agent: Agent;
  readonly space: Space;
  /** Aborts when the job ends. */
  readonly signal: AbortSignal;
  /** Runs `work` while this agent holds the coordinator lease. Its signal aborts when the lease is lost. */
  onLease(work: (signal: AbortSignal) => Promise<void>): void;
  /** Makes one call with a grant from the requester's budget. @throws BudgetUsedUp */
  run<T>(signal: AbortSignal, call: (situation: Situation) => Promise<T>): Promise<T>;
  /** Sends heartbeats about these ids until the returned function is called. */
  hold(about: readonly string[]): () => void;
  post(actions: readonly Action[]): Promise<void>;
  /** Tells the team that this agent will not do these, and why. */
  giveUp(about: readonly string[], error: unknown): Promise<void>;
  read: Situation['read'];
  onProblem(error: unknown): void;
}

export interface Expert {
  /** Its contributions depend only on the request and the files, so an answer made from them may be cached. */
  readonly isPure?: boolean;
  /** Called once for each job, instead of `contribute`. */
  join?(seat: Seat): void;
  /** Judge an intent: an offer, or `undefined` to stay silent. */
  judge(intent: Intent): Offer | undefined | Promise<Offer | undefined>;
  /** Returns the actions to take now. It is called again after every change of the job. */
  contribute(situation: Situation): readonly Action[] | Promise<readonly Action[]>;
  /** Answer a concern about one's own contribution, usually by a revision. */
  resolve?(concern: JobConcern, situation: Situation): readonly Action[] | Promise<readonly Action[]>;
  /**
   * The expert's fitness, 0 to 1, for an unassigned requirement or unanswered concern. `undefined` if it is out of
   * scope.
   */
  volunteers?(open: OpenWork, situation: Situation): number | undefined;
  /**
   * Does the open work that this agent volunteered for: fills a gap or mediates a concern. Only one volunteer is asked.
   */
  take?(open: OpenWork, situation: Situation): readonly Action[] | Promise<readonly Action[]>;
  /** Combines the parts if no member has done so. Called on the coordinator. */
  integrate?(
    parts: readonly Contribution[],
    situation: Situation,
  ): readonly Action[] | Promise<readonly Action[]>;
  /** Reviews another agent's contribution. Returns `undefined` if it is outside this expert's domain. */
  review?(
    contribution: Contribution,
    situation: Situation,
  ): Verdict | undefined | Promise<Verdict | undefined>;
}

export type Verdict = { readonly verdict: 'accept' } | { readonly verdict: 'change'; readonly why: string };

export interface ExpertInit extends CallsInit {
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
  /** Options for the inbox of changes that the expert reads. */
  readonly inbox?: Omit<InboxInit, 'space'>;
  /** The agent leaves a job whose requester has been offline for this long, in ms. @default 60,000 */
  readonly askerAwayMs?: number;
  readonly onJobEnd?: (space: string) => void;
  /** Options for volunteering, such as how long work is first left to others. */
  readonly volunteer?: VolunteerInit;
  /** How much a text in the space concerns this agent, 0 to 1. */
  readonly relevance?: (text: string, goal: string) => number;
  /** Nothing is done in a job until an entry in it is relevant to the agent, by `relevance`. @default false */
  readonly isLazy?: boolean;
  /** The minimum relevance at which a lazy agent starts work. @default 0.25 */
  readonly relevanceMin?: number;
}
