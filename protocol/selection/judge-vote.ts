/** Tests by cross-validation whether a vote beats its best member: each case is voted on by a plan that did not learn from it. */
import { type Candidate, type JudgedQuestion, judgedMin, priorStrength } from './candidate.ts';
import { autoVotersMax } from './choose-agents.ts';
import { findWinner } from './count-vote.ts';
import { planVote, replay } from './plan-vote.ts';

export interface VoteVerdict {
  readonly caseCount: number;
  /** The member that is best on these same cases, and its share of right answers. */
  readonly best: string;
  readonly bestRight: number;
  readonly voteRight: number;
  /** The vote's calls for one case. */
  readonly calls: number;
  /** The vote's price as a share of the best member's. `null` if that is free. */
  readonly costShare: number | null;
  /** `vote` if it gains more than the standard error of its gain, or is as good and costs less. */
  readonly advice: 'vote' | 'alone';
}

const foldCount = 5;
/** Each fold must leave enough cases to plan from. */
export const verdictCasesMin = Math.ceil((judgedMin * foldCount) / (foldCount - 1)) + 2;
const casesMax = 600;

const meanOf = (values: readonly number[]) => values.reduce((sum, value) => sum + value, 0) / values.length;

/**
 * Only cases that all members answered count. Returns `undefined` if there are too few such cases, or there is no
 * second member.
 */
export function judgeVote(
  members: readonly Pick<Candidate, 'name' | 'price'>[],
  judged: readonly JudgedQuestion[],
): VoteVerdict | undefined {
  const cases = judged.filter(({ scores }) => !scores.includes(null)).slice(0, casesMax);
  if (members.length < 2 || cases.length < verdictCasesMin) return undefined;
  const rightOf = (some: readonly JudgedQuestion[], at: number) =>
    meanOf(some.map(({ scores }) => scores[at]!));
  const rank = (some: readonly JudgedQuestion[]) =>
    [...members.keys()].sort((a, b) => rightOf(some, b) - rightOf(some, a));
  const best = rank(cases)[0]!;
  const results = Array.from({ length: foldCount }).flatMap((_, fold) => {
    const known = cases.filter((__, at) => at % foldCount !== fold);
    const voters = rank(known).slice(0, autoVotersMax);
    const narrow = (question: JudgedQuestion) => ({
      ...question,
      answers: voters.map((at) => question.answers[at]!),
      scores: voters.map((at) => question.scores[at]!),
    });
    const candidates = voters.map((at): Candidate => {
      const count = known.length;
      const mean = (rightOf(known, at) * count + priorStrength / 2) / (count + priorStrength);
      const quality = { mean, overall: mean, evidence: count, proof: count };
      return { ...members[at]!, quality, match: 0, load: 0, reads: 0, lot: 0.5 };
    });
    const plan = planVote(candidates, known.map(narrow));
    return cases
      .filter((__, at) => at % foldCount === fold)
      .map((example) => {
        const choices = replay(plan, narrow(example));
        const winner = findWinner(plan, choices);
        const asked = plan.order.filter((__, place) => choices[place] !== undefined);
        const score =
          example.scores[voters[plan.order[winner === undefined ? 0 : choices.indexOf(winner)]!]!]!;
        const cost = asked.reduce((sum, at) => sum + candidates[at]!.price, 0);
        return { score, gain: score - example.scores[best]!, calls: asked.length, cost };
      });
  });
  const gain = meanOf(results.map((result) => result.gain));
  const error = Math.sqrt(meanOf(results.map((result) => (result.gain - gain) ** 2)) / results.length);
  const { name, price } = members[best]!;
  const costShare = price === 0 ? null : meanOf(results.map(({ cost }) => cost)) / price;
  return {
    caseCount: cases.length,
    best: name,
    bestRight: rightOf(cases, best),
    costShare,
    voteRight: meanOf(results.map(({ score }) => score)),
    calls: meanOf(results.map(({ calls }) => calls)),
    advice: gain > error || (gain >= -0.01 && (costShare ?? 1) < 0.9) ? 'vote' : 'alone',
  };
}

/** Describes the verdict: first the figures, and then the advice. */
export function describeVerdict({
  caseCount,
  best,
  bestRight,
  voteRight,
  calls,
  costShare,
  advice,
}: VoteVerdict): string {
  const percent = (share: number) => `${Math.round(share * 100)} %`;
  const cost = costShare === null ? '' : ` and ${percent(costShare)} of its cost`;
  return `On ${caseCount} cases that it had not learned from, a vote is right in ${percent(voteRight)}, and the best member, ${best}, in ${percent(bestRight)}. The vote takes ${calls.toFixed(1)} calls${cost}. ${advice === 'vote' ? 'Use the vote.' : `Use ${best} alone.`}`;
}
