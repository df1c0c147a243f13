/** What the user of a swarm search writes: a problem and its workers. */
import type { Spending } from '../../jobs/job/index.ts';
import type { Attempt } from './swarm-view.ts';

type Maybe<Value> = Value | Promise<Value>;

/** `Candidate` and `Data` are JSON values. `Data` describes one instance, such as the cities of a tour. */
export interface SwarmProblem<Candidate = unknown, Data = unknown> {
  /** Agents join the searches whose problem has this name. Change it when the scorer changes. */
  readonly name: string;
  readonly goal: 'minimize' | 'maximize';
  /** A candidate has the same score in every run and on every machine, so one run verifies it. @default false */
  readonly exact?: boolean | undefined;
  /** Throws for an invalid candidate. Candidates come from other agents, so check them fully. */
  score(candidate: Candidate, data: Data, context?: ScoreContext): Maybe<number>;
  /** Fetches what a candidate refers to. An error here does not count against the candidate. */
  fetch?(candidate: Candidate): Promise<void>;
  /** Combines two improvements that were made in parallel. Returns `undefined` if they conflict. */
  merge?(best: Candidate, other: Candidate): Maybe<Proposal<Candidate> | undefined>;
}

export interface ScoreContext {
  /** Aborts when the score is no longer needed. */
  readonly signal?: AbortSignal | undefined;
  /** Keeps the end of a text with the attempt, where all workers can read it. */
  readonly onOutput?: ((text: string) => void) | undefined;
}

export interface Proposal<Candidate = unknown> {
  readonly candidate?: Candidate | undefined;
  /** Why there is no candidate. */
  readonly failure?: string | undefined;
  readonly idea?: string | undefined;
  /** A lesson that later workers should know. */
  readonly lesson?: string | undefined;
  /** The ids of further attempts that it builds on. */
  readonly parents?: readonly string[];
  /** The change as text, for people and LLMs. */
  readonly diff?: string;
}

/**
 * How often workers have tried one parent attempt or one direction, and how often that paid off. Both counts decay
 * over time.
 */
export interface Trail {
  /** Attempts that are running or have run. */
  readonly tried: number;
  /** Attempts that were better than their parent. */
  readonly improved: number;
}

/** Improve the parent, replace its approach, add another attempt's change to it, or fix a failed attempt. */
export type Strategy = 'refine' | 'rewrite' | 'combine' | 'repair';

export interface Assignment<Candidate = unknown> {
  readonly strategy: Strategy;
  /** The attempt to combine or to repair. For `refine`, it is the parent if that is not among the best. */
  readonly source: Attempt<Candidate> | undefined;
  /** Several attempts in a row have set no record. */
  readonly isPlateau: boolean;
}

export interface AttemptContext<Candidate = unknown, Data = unknown> {
  readonly data: Data;
  /** This member has measured it. */
  readonly parent: Attempt<Candidate>;
  /** This worker's own best attempt. */
  readonly ownBest: Attempt<Candidate> | undefined;
  /** The best attempts, the best first. Unless verified, their candidates and scores are only their authors' word. */
  readonly best: readonly Attempt<Candidate>[];
  /** Recent attempts, including failures. Attempts with the same parent or direction come first. */
  readonly related: readonly Attempt<Candidate>[];
  /** One of the worker's `directions`, chosen by the traces. */
  readonly direction: string | undefined;
  /** For a worker with `strategies`. */
  readonly assignment?: Assignment<Candidate> | undefined;
  /** The traces, by direction. */
  readonly trails: ReadonlyMap<string, Trail>;
  /** Marks a direction that the worker chose itself. Resolves with the current traces of the others. */
  announce(direction: string): Promise<ReadonlyMap<string, Trail>>;
  /** Charges LLM usage to the search's budget. */
  spend(used: Spending): void;
  random(): number;
  readonly signal: AbortSignal;
}

export interface SwarmWorker<Candidate = unknown, Data = unknown> {
  /** The kinds of change that it can make, or the parts of a candidate that it can work on. */
  directions?(data: Data): readonly string[];
  /** If present, each attempt gets one of these as its `assignment`, and workers that run together get different ones. */
  readonly strategies?: readonly Strategy[] | undefined;
  /** An error is recorded as a failed attempt. After three errors in a row, the worker stops. */
  propose(context: AttemptContext<Candidate, Data>): Maybe<Proposal<Candidate>>;
}
