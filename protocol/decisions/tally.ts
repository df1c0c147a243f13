/** Counts ballots by a voting rule. The functions are pure, so every node gets the same outcome. */

import type { Ballot, DecisionRecord } from './records.ts';
import { schulzeWinners } from './schulze.ts';

export type Tally =
  | { readonly type: 'decided'; readonly option: string }
  /** A tie between these options, which the leader may break. */
  | { readonly type: 'tied'; readonly options: readonly string[] }
  /** `missed`: enough voted, no option reached the threshold. */
  | { readonly type: 'undecided'; readonly reason: 'missed' | 'too-few-ballots' };

/** The part of a decision record that a count reads. */
export interface Electorate extends Pick<DecisionRecord, 'rule' | 'options'> {
  readonly voters: readonly { readonly did: string; readonly weight: number }[];
}

export type Choice = Pick<Ballot, 'voter' | 'choice'>;

/** Counts at most one ballot per voter. Voters without a ballot in the list are left out. */
export function tally(decision: Electorate, ballots: readonly Choice[]): Tally {
  const counted = weighBallots(decision, ballots);
  switch (decision.rule.method) {
    case 'approval':
    case 'ranked':
      return compare(decision, counted);
    default:
      return reach(decision, counted);
  }
}

/** Returns each voter's first ballot, with the weight that the rule gives it. */
export function weighBallots({ rule, voters }: Electorate, ballots: readonly Choice[]): readonly Counted[] {
  const hasWeights = rule.method === 'weighted' || rule.method === 'approval' || rule.method === 'ranked';
  const choices = new Map(ballots.toReversed().map(({ voter, choice }) => [voter, choice]));

  return voters.flatMap(({ did, weight }) => {
    const choice = choices.get(did);
    return choice === undefined ? [] : { choice, weight: hasWeights ? weight : 1 };
  });
}

interface Counted {
  readonly choice: readonly string[];
  readonly weight: number;
}

/** Counts rules with a threshold over all voters, which at most one option can reach. */
function reach(decision: Electorate, ballots: readonly Counted[]): Tally {
  const byHead = decision.rule.method !== 'weighted';
  const total = sum(decision.voters.map((voter) => (byHead ? 1 : voter.weight)));
  const support = decision.options.map((option) =>
    sum(ballots.filter(({ choice }) => choice[0] === option).map(({ weight }) => weight)),
  );
  const winner = support.findIndex((count) => reaches(decision, count, total));
  if (winner >= 0) return { type: 'decided', option: decision.options[winner]! };
  const cast = sum(ballots.map(({ weight }) => weight));
  return 2 * cast > total ? tieOrMissed(decision, support) : { type: 'undecided', reason: 'too-few-ballots' };
}

/** Reports a tie only for `majority` and `weighted`. A leader's tie-break cannot satisfy a higher threshold. */
function tieOrMissed(decision: Electorate, support: readonly number[]): Tally {
  const best = Math.max(...support);
  const leading = decision.options.filter((_, i) => support[i] === best);
  const isSimple = decision.rule.method === 'majority' || decision.rule.method === 'weighted';
  if (isSimple && best > 0 && leading.length > 1) return { type: 'tied', options: leading };
  return { type: 'undecided', reason: 'missed' };
}

function reaches(decision: Electorate, count: number, total: number): boolean {
  const { rule } = decision;
  switch (rule.method) {
    case 'supermajority':
      return count * rule.denominator >= total * rule.numerator && 2 * count > total;
    case 'unanimity':
      return count === total;
    default:
      return 2 * count > total;
  }
}

/** Rules that compare among the ballots cast, once more than half of the weight has voted. */
function compare(decision: Electorate, ballots: readonly Counted[]): Tally {
  const cast = ballots.filter(({ choice }) => choice.length > 0);
  const total = sum(decision.voters.map((voter) => voter.weight));
  if (2 * sum(cast.map(({ weight }) => weight)) <= total) {
    return { type: 'undecided', reason: 'too-few-ballots' };
  }
  const winners =
    decision.rule.method === 'approval'
      ? mostApproved(decision.options, cast)
      : schulzeWinners(
          decision.options,
          cast.map(({ choice, weight }) => ({ ranking: choice, weight })),
        );
  return winners.length === 1 ? { type: 'decided', option: winners[0]! } : { type: 'tied', options: winners };
}

function mostApproved(options: readonly string[], ballots: readonly Counted[]): string[] {
  const approval = options.map((option) =>
    sum(ballots.filter(({ choice }) => choice.includes(option)).map(({ weight }) => weight)),
  );
  const best = Math.max(...approval);
  return options.filter((_, i) => approval[i] === best);
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}
