/** The state of a vote on one question or item, from the replies so far. */
import { weightMax } from '../decisions/records.ts';
import {
  countVote,
  estimateConfidence,
  listNextVoters,
  type VotePlan,
  weighAnswer,
  weightUnit,
} from './count-vote.ts';
import { type Asked, groupAnswers } from './final-answers.ts';
import { sortLabels } from './identify-task.ts';

export interface ReplyTally {
  /** The voters to ask now, by position. None if the vote is over. */
  readonly next: readonly number[];
  /** The different answers with their voters' positions, the most weight first. */
  readonly answers: readonly { readonly label: string; readonly voters: readonly number[] }[];
  /** The voters that failed, are gone or stated no final answer. */
  readonly missing: readonly number[];
  /** The first answer has as much weight as the second. */
  readonly isTied: boolean;
  /** Some answers are sentences that may mean the same, and merging them could change the winner. */
  readonly needsReading: boolean;
  /** The replies are code or long prose, and no two are the same. The first answer is the best voter's. */
  readonly isIncomparable: boolean;
  /** The voters' weights in a ballot, with which it has the same winner. */
  readonly weights: readonly number[];
  readonly confidence: number | undefined;
}

/** After this many different open-ended replies, a further one will hardly repeat any. */
const incomparableMax = 3;

/** `replies` has an entry for each voter: `undefined` if it was not asked, and `null` if it failed or is gone. */
export function tallyReplies(
  plan: VotePlan,
  question: Asked,
  replies: readonly (string | null | undefined)[],
): ReplyTally {
  const replied = [...replies.keys()].filter((at) => typeof replies[at] === 'string');
  const found = groupAnswers(question, replied, (at) => replies[at]!);
  const labels = question.options && sortLabels(question.options);
  const choices = replies.map((reply, at) => {
    const group = found.findIndex((answerGroup) => answerGroup.replies.includes(at));
    if (group < 0) return reply === undefined ? undefined : null;
    return labels?.indexOf(found[group]!.label) ?? group;
  });
  const groups = found
    .map((group) => ({ ...group, weight: weighAnswer(plan, choices, choices[group.replies[0]!]!) }))
    .sort((a, b) => b.weight - a.weight || a.replies[0]! - b.replies[0]!);
  const { winner, support, rival, dissent } = countVote(plan.weights, choices);
  const isIncomparable =
    groups.every((group) => group.replies.length === 1) &&
    2 * groups.filter(({ isOpenEnded }) => isOpenEnded).length > groups.length;
  const needsReading =
    !isIncomparable &&
    support <= dissent &&
    groups.some(({ isExact, isOpenEnded }) => !isExact && !isOpenEnded);
  const isTied = groups.length > 1 && groups[0]!.weight === groups[1]!.weight;
  const isPlain =
    plan.labels === undefined || (winner === choices[groups[0]?.replies[0] ?? -1] && support > rival);
  /** The voters of a label share its odds against the winner. */
  function shareOdds(own: number, at: number): number {
    const group = groups.find((group) => group.replies.includes(at));
    if (group === undefined) return own;
    const odds = Math.exp((group.weight - groups[0]!.weight) / weightUnit);
    const share = (weightMax * odds) / group.replies.length;
    return Math.max(1, group === groups[0] ? Math.ceil(share) : Math.floor(share));
  }
  const isOver = isIncomparable && groups.length >= incomparableMax && plan.caution !== undefined;
  return {
    next: isOver ? [] : listNextVoters(plan, choices),
    answers: groups.map(({ label, replies: voters }) => ({ label, voters })),
    missing: [...choices.keys()].filter((at) => choices[at] === null),
    isTied: isTied && !isIncomparable,
    needsReading,
    isIncomparable,
    weights: isPlain ? plan.weights : plan.weights.map(shareOdds),
    confidence: needsReading || isIncomparable ? undefined : estimateConfidence(plan, choices),
  };
}
