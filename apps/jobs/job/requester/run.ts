/** The state of one job at its requester, which all phases share. */
import type { Agent, MissingAgent } from '../../../../client/connection/index.ts';
import type { Space } from '../../../../client/space/index.ts';
import type { Did } from '../../../../protocol/brand.ts';
import type { JobMessage, TeamBrief } from '../../../../protocol/job/messages.ts';
import type { JobOffer } from '../../../../protocol/job/offer.ts';
import type { Pooling } from '../../../../protocol/job/pooling.ts';
import type { RequesterEffect, RequesterMachine } from '../../../../protocol/job/requester.ts';
import type { PrivateFinds } from '../pooling/search-clue.ts';
import type { AskInit } from './ask-types.ts';
import type { Retrieve } from './choose-team.ts';
import type { RequesterDriver } from './drive-requester.ts';
import type { JobBudget, JobSpending } from './job-budget.ts';
import type { Inheritance } from './team-space.ts';
import type { UnservedStep } from './unserved-steps.ts';

export interface RunningJob {
  readonly id: string;
  readonly space: Space;
  offers(): readonly JobOffer[];
  spent(): JobSpending;
  spentOutside(): JobSpending['by'];
}

/** Hooks for the other stages of `ask`, and for the runner of a detached job. */
export interface JobHooks {
  /** Finds the passages for an LLM lead. It is called when the first LLM agent bids. */
  readonly retrieve: Retrieve;
  /** Called with the request's id, before any agent hears of it. */
  onAsked?(id: string): void;
  /** Called before the request is broadcast. Resolves with true if the request yields to an equal request. */
  yieldsBeforeBroadcast?(): Promise<boolean>;
  /**
   * Called after a broadcast, before the team is formed. Resolves with true if this request yields to an equal
   * request that came earlier.
   */
  givesWay?(id: string): Promise<boolean>;
  /** The lead may do the work for this job and an equal one once. */
  readonly mayMerge?: boolean;
  /** The job begins or ceases to be direct. Other requesters cannot read along in a direct job. */
  onDirect?(isDirect: boolean): void;
  /** The equal job with which the lead had merged this one goes on in a space, and this request yields to it. */
  onYield?(job: { readonly id: string; readonly from: Did }): void;
  onRunning?(job: RunningJob): void;
  /** Messages that this sends share the commit of the job's end. */
  onDissolving?(): Promise<unknown>;
  /** The id of the detached job that this is an attempt at. */
  readonly detached?: string;
  /** The LLM usage of earlier attempts at this job. */
  readonly spent?: JobSpending | undefined;
  /** Set when resuming a job whose team is already working. */
  readonly resumed?:
    | (Pick<RunningJob, 'id' | 'space'> & {
        readonly offers: readonly JobOffer[];
        readonly spentOutside: JobSpending['by'];
      })
    | undefined;
  readonly inherited?: Inheritance | undefined;
}

export interface Pooled extends Pick<TeamBrief, 'facts' | 'unfollowed' | 'checked'> {
  /** The agents that the lead need not ask for their notes. */
  readonly settled: ReadonlySet<string>;
  readonly privateFinds: PrivateFinds | undefined;
}

export interface Run {
  readonly agent: Agent;
  readonly init: AskInit;
  readonly hooks: JobHooks;
  readonly id: string;
  readonly startedAtMs: number;
  readonly deadlineAtMs: number;
  readonly machine: RequesterMachine;
  readonly driver: RequesterDriver;
  readonly budget: JobBudget;
  readonly onProblem: (problem: unknown) => void;
  /** The id of the job's space, also while it is direct. */
  readonly spaceId: string;
  /** Shows the caller the entries of this space from now on. */
  readonly show: (space: Space, isStored: boolean) => void;
  readonly onDraft: (piece: NonNullable<JobMessage['draft']>) => void;
  /** The bidders that did not reply in time, in any attempt to form a team. */
  readonly missing: Map<Did, MissingAgent>;
  /** The bids that `onOffer` has got. */
  readonly reported: Set<Did>;
  /** The steps that typed skills fit better than the text skills that have offered. */
  unserved?: readonly UnservedStep[];
  /** A lead calls the skills, so none of them is hired with the whole request, not even a latecomer. */
  isLeadCalling?: boolean;
  /** The facts are pooled once, however often the team is chosen. */
  pooled?: Promise<Pooled | undefined>;
  /** Set once the team is chosen again because of them. */
  privateFinds?: PrivateFinds;
  /** The agents that the node has started for this job. */
  ownMembers?: ReadonlyMap<Did, string | undefined>;
  /** Gets the state of the pooling before each round. */
  onPooling?: (pooling: Pooling) => void;
  /** Carries out the effects of the current phase. */
  perform: (effect: RequesterEffect) => void;
}

/**
 * Calls `begin`, and resolves with the next effect of this type. Other effects go to `perform`.
 * @throws AmpError the reason why the agent's connection has ended
 */
export function untilEffect<Type extends RequesterEffect['type']>(
  run: Run,
  type: Type,
  begin: () => void,
  perform?: Run['perform'],
): Promise<Extract<RequesterEffect, { type: Type }>> {
  const done = Promise.withResolvers<Extract<RequesterEffect, { type: Type }>>();
  const stop = run.agent.on('over', done.reject);
  run.perform = (effect) => (effect.type === type ? done.resolve(effect as never) : perform?.(effect));
  begin();
  return done.promise.finally(stop);
}
