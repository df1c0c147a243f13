/** What `self.formCoalition` takes and returns. */
import type { Spending } from '../../../protocol/budget/spending.ts';
import type { Usage } from '../../../protocol/models/thinking.ts';
import type { WorkReceipt } from '../ratings/receipts.ts';
import type { RequestOptions } from '../request/types.ts';

/** A part for the agents that fit a description best. A plain text is both the description and the input. */
export type DescribedPart =
  string | { readonly description: string; readonly input: string | Record<string, unknown> };

type OutputOf<One> = One extends { readonly skill: unknown; readonly output?: infer Output }
  ? Output
  : unknown;

/** One part of `Parts`, with its result and the name of the agent that did it. */
export type FinishedPart<Parts> = {
  readonly [Key in keyof Parts]: {
    readonly key: Key;
    readonly result: OutputOf<Parts[Key]>;
    readonly worker: string;
  };
}[keyof Parts];

/** A result that the check has refused. The error of a coalition has them by part, in `facts.refused`. */
export interface RefusedResult {
  readonly worker: string;
  /** The result as it was delivered, before the skill's schema has parsed it. */
  readonly result: unknown;
  /** The error that the check has thrown. */
  readonly error?: { readonly name: string; readonly message: string };
}

export interface CoalitionOptions<Parts, Self> extends RequestOptions {
  /** A text that every bidder sees. */
  readonly goal: string;
  /** Up to 1,000 parts by name. Each part is `skill.with(input)`, a description, or `{ description, input }`. */
  readonly parts: Parts;
  /** Limits the LLM calls of all bids and parts. */
  readonly budget?: Spending;
  /**
   * Gets each result. If it returns false or throws, a part of an idempotent skill gets another attempt, whose worker
   * reads the error's message in `work.refusal`. Bidders whose results pass then win this agent's checked coalitions.
   */
  readonly check?: (
    result: OutputOf<NoInfer<Parts>[keyof Parts]>,
    part: { readonly key: keyof NoInfer<Parts>; readonly worker: string; readonly signal: AbortSignal },
    self: Self,
  ) => boolean | Promise<boolean>;
  /** With `price` and a `check`, each attempt but the last goes to the best pass rate for its price. */
  readonly prefer?: 'price';
  /**
   * How often one part may fail or be refused. Above three, also how often its check may run during an outage.
   * @default it may fail once at each bidder, and be refused three times
   */
  readonly attempts?: number;
  /** Aborting it cancels the bids and the parts. In Python, cancel the task instead. */
  readonly signal?: AbortSignal;
  /**
   * Gets `{ key, result, worker }` as each part finishes. The coalition waits for it, and fails if it throws. In a durable run, each later
   * attempt calls it again for the parts that have finished.
   */
  readonly onPart?: (part: FinishedPart<NoInfer<Parts>>) => unknown;
  /** The time for the whole coalition. @default 60,000, plus the time in which bidders and workers think */
  readonly timeoutMs?: number;
}

export interface CoalitionResult<Parts> {
  /** The output of each part, by the part's name. */
  readonly results: { readonly [Key in keyof Parts]: OutputOf<Parts[Key]> };
  /** The name of the agent that did each part. */
  readonly workers: { readonly [Key in keyof Parts]: string };
  /** The LLM calls of all bids and parts, and of the work that they requested. Absent if there were no LLM calls. */
  readonly usage?: Usage;
  /** The sum of the prices that the winners of all attempts have bid. Absent if no winner has named a price. */
  readonly price?: number;
  /** The receipt for `self.rate`, which also works later or in another process. The property is not enumerable. */
  readonly receipt: WorkReceipt;
}
