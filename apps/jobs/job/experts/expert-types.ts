/** The `Expert` interface, for agents that follow rules: its view of a job, and its actions. */

import type { ContextInbox, InboxInit } from '../../../../client/space/index.ts';
import type { Did } from '../../../../protocol/brand.ts';
import type { Contribution, JobConcern } from '../../../../protocol/job/job-view.ts';
import type { FileReference } from '../../../../protocol/messages.ts';
import type { Action, Bidder, GrantedCall, MemberInit, Membership, Verdict } from '../member/member-types.ts';
import type { OpenWork, VolunteerInit } from './attention.ts';

/** An expert's view of the job, and the operations available to it. */
export interface Situation extends GrantedCall {
  /** The current contributions of all members, without those that were revised or withdrawn. */
  readonly standing: readonly Contribution[];
  /** This agent's current contributions. */
  readonly mine: readonly Contribution[];
  readonly self: Did;
  /** Unprocessed changes of the job, most relevant first, with a count of dropped ones. */
  readonly inbox: ContextInbox;
  /** Whether this agent holds the lease to coordinate. */
  readonly isCoordinator: boolean;
  /**
   * Claims these requirements or other named items before starting work. Resolves with false if another agent claimed
   * one first.
   */
  announce(about: readonly string[]): Promise<boolean>;
  /** Reports that these parts are blocked on the parts in `on`. An empty `on` clears the report. */
  sayBlocked(about: readonly string[], on: readonly string[]): Promise<void>;
  /**
   * Confirms that a contribution needs no revision although its inputs changed. `on` lists the revisions that were
   * checked.
   */
  confirm(contribution: string, on: readonly string[]): Promise<void>;
  /** Schedules another call after `ms`, even if nothing changes. */
  lookAgainIn(ms: number): void;
  /** Abandons these requirements or concerns with a reason, so that the team stops waiting for them. */
  giveUp(about: readonly string[], reason: string): Promise<void>;
  /** Bytes of an attached file, fetched once. */
  read(file: FileReference): Promise<Uint8Array>;
  /** Uploads bytes and returns a reference to attach to an action. */
  keep(name: string, mediaType: string, bytes: Uint8Array): Promise<FileReference>;
}

/** The membership of an expert that schedules its work itself. */
export interface ExpertMembership extends Membership {
  run<T>(signal: AbortSignal, call: (situation: Situation) => T | Promise<T>): Promise<T>;
}

export interface Expert extends Bidder {
  /**
   * The expert's contributions depend only on the request and the files, so an answer made from them may be
   * cached.
   */
  readonly isPure?: boolean;
  /** Called once for each job, instead of `contribute`. */
  join?(membership: ExpertMembership): void;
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

export interface ExpertInit extends MemberInit {
  /** Options for the inbox of changes that the expert reads. */
  readonly inbox?: Omit<InboxInit, 'space'>;
  /** Options for volunteering, such as how long work is first left to others. */
  readonly volunteer?: VolunteerInit;
  /** How much a text in the space concerns this agent, 0 to 1. */
  readonly relevance?: (text: string, goal: string) => number;
  /** Nothing is done in a job until an entry in it is relevant to the agent, by `relevance`. @default false */
  readonly isLazy?: boolean;
  /** The minimum relevance at which a lazy agent starts work. @default 0.25 */
  readonly relevanceMin?: number;
}
