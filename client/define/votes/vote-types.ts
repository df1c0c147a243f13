/** What a voter receives, and what `self.decide` returns. */
import type { Did } from '../../../protocol/brand.ts';
import type { Usage } from '../../../protocol/models/thinking.ts';
import type { DecideRule } from '../../decisions/index.ts';
import type { WorkReceipt } from '../ratings/receipts.ts';

export interface Ballot {
  readonly question: string;
  readonly options: readonly string[];
  /** `tie` if this voter was chosen to break a tie between `options`. */
  readonly rule: DecideRule | 'tie';
  readonly from: Did;
}

export interface VoteResult<Option extends string = string> {
  /** The option that has won, or `undecided`. */
  readonly outcome: Option | 'undecided';
  /** Why the vote is undecided, or `tie-break` if one voter broke a tie. */
  readonly reason: string | undefined;
  /** The counted ballots by the voter's name. An empty list is an abstention. */
  readonly ballots: Readonly<Record<string, readonly Option[]>>;
  /** By name: the reasons of the voters that abstained with one, such as the error of their handler. */
  readonly abstentions?: Readonly<Record<string, string>>;
  /** The voters' LLM calls. Absent if the voters made none. */
  readonly usage?: Usage;
  /** With `record`: each voter's weight, by its name. The certificate has the same. */
  readonly weights?: Readonly<Record<string, number>>;
  /** With `record`: for `self.rate`, also later or in another process. */
  readonly receipt?: WorkReceipt;
  /** The names of the voters without a counted ballot. */
  readonly missing: readonly string[];
  /** The machines of those voters that are offline or do not answer, if there are any. */
  readonly silentMachines?: readonly string[];
  /** The number of machines that cast the counted ballots. */
  readonly machineCount: number;
  /** Set if one machine cast enough ballots to decide the vote. */
  readonly warning?: string;
  /** How many malicious machines the vote tolerates. It is 0 if one could decide it, and unless the rule is `byzantine` and four nodes take part. */
  readonly toleratedFaults: number;
  /** Saved as JSON, `ampmesh certificate verify` checks it without a node. */
  readonly certificate: Readonly<Record<string, unknown>>;
}
