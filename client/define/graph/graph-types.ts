/** The knowledge graph and the traces, as an agent's handlers see them. */
import type { Did } from '../../../protocol/brand.ts';
import type { ErasedClaim, Listed, SensedMark } from '../../graph/index.ts';

export const claimStatuses = ['hypothesis', 'fact', 'disputed', 'contested', 'retracted'] as const;

export interface GraphClaim {
  readonly id: string;
  readonly text: string;
  readonly author: Did;
  /** `contested`: another claim gives the same subject and predicate a different value. */
  readonly status: (typeof claimStatuses)[number];
  readonly subject: string | undefined;
  readonly predicate: string | undefined;
  readonly value: unknown;
  /** The numbers of independent supporters and disputers. */
  readonly support: number;
  readonly dispute: number;
  /** What the claim still needs to become a fact. */
  readonly lacks: string | undefined;
  /** In a query by `text`: how near the claim is in meaning, up to 1. */
  readonly similarity: number | undefined;
  /** In a query by `text`: the match by words and meaning, from 0 to 1. */
  readonly score?: number | undefined;
}

/** One value of a subject and predicate, with its voices. */
export interface HeldValue {
  readonly value: unknown;
  /** `contested`: it has no majority, or an undisputed rival is over a minute newer than all its support. */
  readonly status: 'hypothesis' | 'fact' | 'contested';
  /**
   * One DID for each agent that holds the value. An agent with several replicas is represented by the replica that
   * spoke last.
   */
  readonly agents: readonly Did[];
  /** The number of agents that hold another value, or dispute this one. */
  readonly against: number;
  /** When the value was last claimed or supported, in Unix ms. */
  readonly at: number;
  /** The newest claim of this value. */
  readonly claim: GraphClaim;
}

/** The value that most agents hold, for one subject and predicate. */
export interface Belief extends HeldValue {
  /** Up to 100 other values, the strongest first. */
  readonly rivals: readonly HeldValue[];
}

export interface BeliefWait {
  readonly waitFor: 'value' | 'fact';
  /** @default 60,000 */
  readonly timeoutMs?: number | undefined;
}

export interface BeliefChange {
  readonly subject: string;
  /** Missing if no claim is left. */
  readonly belief: Belief | undefined;
}

/** The knowledge graph that the whole mesh shares. */
export interface Graph {
  /** Resolves with the claim's id. The claim is a hypothesis until two independent agents support it. */
  claim(
    text: string,
    details?: {
      readonly subject?: string;
      readonly predicate?: string;
      readonly value?: unknown;
      /** Every node erases the claim after this time. */
      readonly expiresInMs?: number;
    },
  ): Promise<string>;
  /** Reports the present value, so that earlier claims of other values no longer count for `get`. Resolves with the claim's id. */
  set(
    subject: string,
    predicate: string,
    value: unknown,
    details?: {
      /** The text that people and searches read. By default it names the subject, the predicate and the value. */
      readonly text?: string;
      /** Every node erases the report after this time. */
      readonly expiresInMs?: number;
    },
  ): Promise<string>;
  /**
   * Waits until there is a belief, or until it is a fact.
   * @throws AmpError AMP-1505 after `timeoutMs`
   */
  get(subject: string, predicate: string, options: BeliefWait): Promise<Belief>;
  /** The value that most agents hold since the last change by `set`, or `undefined` if nobody claims one. */
  get(
    subject: string,
    predicate: string,
    options?: { readonly [Key in keyof BeliefWait]?: BeliefWait[Key] | undefined },
  ): Promise<Belief | undefined>;
  /** Links two claims. `kind` may be your own, such as `depends-on`. Resolves with the relation's id, which `retract` takes. */
  relate(kind: string, from: string, to: string): Promise<string>;
  /** Supports or disputes the claim of another agent. */
  attest(id: string, stance: 'support' | 'dispute'): Promise<void>;
  retract(id: string): Promise<void>;
  /** Erases an own claim on every node. */
  erase(id: string): Promise<ErasedClaim>;
  query(filter?: {
    /** Returns the claims that match by words or meaning, the best first. */
    readonly text?: string;
    readonly status?: GraphClaim['status'];
    readonly subject?: string;
    readonly predicate?: string;
    /** @default 100 */
    readonly limit?: number;
  }): Promise<Listed<GraphClaim>>;
}

/** Numbers at named locations that add up and fade (stigmergy). */
export interface Traces {
  /**
   * A negative amount subtracts. The latest half-life applies to all that this agent has deposited there of this kind.
   * @param init by default the kind `attention`, the amount 1 and a half-life of an hour
   */
  deposit(
    location: string,
    init?: { readonly kind?: string; readonly amount?: number; readonly halfLifeMs?: number },
  ): Promise<void>;
  /** The traces above 0 whose location starts with `prefix`, the strongest first. */
  sense(prefix: string): Promise<readonly SensedMark[]>;
}
