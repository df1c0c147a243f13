/**
 * The default plan of a vote. It fits all voters' weights together on the questions with known answers, so that agents
 * that err together share their weight. It then replays those questions to find the cheapest order and stopping rule
 * that keeps the quality, and to calibrate the confidence.
 */
import { weightMax } from '../decisions/records.ts';
import {
  type Candidate,
  type JudgedQuestion,
  judgedMin,
  provenMin,
  type Quality,
  toCandidate,
} from './candidate.ts';
import {
  type Choices,
  findWinner,
  listNextVoters,
  type VotePlan,
  weighDoubt,
  weightUnit,
} from './count-vote.ts';
import { fitLabels } from './fit-labels.ts';
import { type Alternative, type Example, fitLogit, type Prior, predictLogit } from './fit-logit.ts';

export interface PlannedVote extends VotePlan {
  /** The positions of the voters among the candidates, in the order in which they are asked. */
  readonly order: readonly number[];
}

/** Chooses the voters, their weights and when to stop. The candidates come best first. It must be pure. */
export type VoteRule = (candidates: readonly Candidate[], judged: readonly JudgedQuestion[]) => PlannedVote;

/** An agent that is right this often is no better than the mistakes that models share. */
const chance = 0.25;
/** How far, in log odds, the joint fit is expected to move a weight from the agent's own record. */
const weightDeviation = 0.4;
/** With a few hundred known answers, an agent's log odds vary this much between subjects by chance. */
const subjectNoise = 0.3;
/** The expected share of right answers that a cheaper plan may lose. */
const lossMax = 0.003;
/** A voter below this weight is invited only as a substitute, until the team has `teamMin` members. */
const weightMin = 5;
const teamMin = 3;
const cautions = [0, 0.15, 0.3, 0.45, 0.6, 0.8, 1];
/** A label gets a confidence once it has won this many judged questions. */
const labelWinsMin = 5;
/** A call to a free model still takes time. It costs this share of the dearest voter's price. */
const callCostShare = 0.02;

export const planVote: VoteRule = (candidates, judged) => {
  const labelCount = judged[0]?.labelCount;
  const priors = listPriors(candidates, labelCount);
  const { weights, labels, oddsOf } =
    labelCount === undefined ? fitAnswers(candidates, judged, priors) : fitTask(judged, labelCount, priors);
  const byWeight = [...candidates.keys()]
    .sort((a, b) => weights[b]! - weights[a]!)
    .filter((at, place) => place < teamMin || weights[at]! >= weightMin);
  const planOf = (order: readonly number[], caution: number): PlannedVote => ({
    order,
    weights: order.map((at) => weights[at]!),
    caution,
    ...(labels && { labels }),
  });
  const priceMax = Math.max(...candidates.map(({ price }) => price));
  const costs = candidates.map(({ price }) => callCostShare + (price === 0 ? 0 : price / priceMax));
  const byValue = byWeight.toSorted((a, b) => weights[b]! / costs[b]! - weights[a]! / costs[a]!);
  const isProven = candidates.map(({ quality }) => quality.proof >= provenMin);
  const replayable = judged.flatMap((question, at) =>
    question.answers.every((answer, voter) => answer !== null || !isProven[voter])
      ? [{ question, odds: oddsOf(at) }]
      : [],
  );
  const orders = byValue.every((at, place) => at === byWeight[place]) ? [byWeight] : [byValue, byWeight];
  const plan =
    sumWeights(replayable.map(({ question }) => question)) < judgedMin
      ? planOf(byValue, 1)
      : chooseCheapest(
          orders.flatMap((order) => cautions.map((caution) => planOf(order, caution))),
          replayable,
          costs,
        );
  return withConfidence(plan, judged, isProven);
};

/** The weights of a vote in which every voter is asked. */
export function weighVoters(
  qualities: readonly Quality[],
  judged: readonly JudgedQuestion[],
  optionCount: number,
): readonly number[] {
  const candidates = qualities.map((quality) => toCandidate(quality));
  return fitAnswers(candidates, judged, listPriors(candidates, optionCount)).weights;
}

/** Equal weights, and every voter is asked: the vote of `--vote N`. */
export const planEqualVote: VoteRule = (candidates, judged) =>
  withConfidence(
    { order: [...candidates.keys()], weights: candidates.map(() => weightUnit) },
    judged,
    candidates.map(({ quality }) => quality.proof >= provenMin),
  );

const logit = (share: number) => Math.log(share / (1 - share));
const sumWeights = (all: readonly { weight: number }[]) => all.reduce((sum, { weight }) => sum + weight, 0);

interface Fit extends Pick<VotePlan, 'labels'> {
  readonly weights: readonly number[];
  /** The fitted probability of each answer to a judged question. It varies less than the known result. */
  oddsOf(position: number): ReadonlyMap<number | undefined, number>;
}

const toWeight = (logOdds: number) => Math.min(weightMax, Math.max(1, Math.round(logOdds * weightUnit)));

function fitAnswers(
  candidates: readonly Candidate[],
  judged: readonly JudgedQuestion[],
  priors: readonly Prior[],
): Fit {
  const examples = judged.map(toExample);
  const fitted = fitLogit(examples, [...priors, { mean: 1, deviation: 2 }]);
  const weights = adjustToSubject(candidates, fitted);
  const adjusted = [...weights.map((weight) => weight / weightUnit), fitted.at(-1)!];
  return {
    weights,
    oddsOf(position) {
      const shares = predictLogit(examples[position]!.alternatives, adjusted);
      return new Map(listAnswers(judged[position]!).map((answer, at) => [answer, shares[at]!]));
    },
  };
}

function fitTask(judged: readonly JudgedQuestion[], labelCount: number, priors: readonly Prior[]): Fit {
  const { weights, labels, shares } = fitLabels(judged, labelCount, priors);
  return {
    weights: weights.map(toWeight),
    labels,
    oddsOf: (position) => new Map(shares[position]!.entries()),
  };
}

function listPriors(candidates: readonly Candidate[], optionCount = Infinity): readonly Prior[] {
  const means = listPriorWeights(candidates, Math.max(chance, 1 / optionCount));
  return means.map((mean) => ({ mean, deviation: weightDeviation, min: 0 }));
}

/** The log odds of each agent's own record. Once any agent is proven, copies of one model share a single weight. */
function listPriorWeights(candidates: readonly Candidate[], guessed: number): readonly number[] {
  const isAnyProven = candidates.some(({ quality }) => quality.proof >= provenMin);
  return candidates.map(({ quality, model }) => {
    const copies =
      isAnyProven && model !== undefined
        ? candidates.filter((candidate) => candidate.model === model).length
        : 1;
    return Math.max(0, logit(quality.overall) - logit(guessed)) / copies;
  });
}

/** Raises the weight of an agent that gains more than the other candidates on requests like this one. */
function adjustToSubject(candidates: readonly Candidate[], fitted: readonly number[]): readonly number[] {
  const gains = candidates.map(({ quality }) => logit(quality.mean) - logit(quality.overall));
  const usual = gains.reduce((sum, gain) => sum + gain, 0) / gains.length;
  return gains.map((gain, at) => {
    const clear = Math.sign(gain - usual) * Math.max(0, Math.abs(gain - usual) - subjectNoise);
    return toWeight(fitted[at]! + Math.min(1, fitted[at]!) * clear);
  });
}

const listAnswers = ({ answers }: JudgedQuestion) => [
  ...new Set(answers.filter((answer): answer is number => answer !== null && answer >= 0)),
];

/** The alternatives are the different answers, and last that none of them is right. */
function toExample(question: JudgedQuestion): Example {
  const { weight, answers, scores } = question;
  const isAnyRight = scores.some((score, at) => (score ?? 0) >= 0.5 && answers[at]! >= 0);
  const given = listAnswers(question).map((answer): Alternative => {
    const voters = [...answers.keys()].filter((at) => answers[at] === answer);
    return {
      features: voters.map((at) => [at, 1]),
      mayBeRight: isAnyRight
        ? voters.some((at) => (scores[at] ?? 0) >= 0.5)
        : voters.every((at) => scores[at] === null),
    };
  });
  return { weight, alternatives: [...given, { features: [[answers.length, 1]], mayBeRight: !isAnyRight }] };
}

/** The answers that a plan would have collected for a judged question. */
export function replay(plan: PlannedVote, { answers }: JudgedQuestion): Choices {
  const choices: Choices[number][] = plan.order.map((at) => (answers[at] === null ? null : undefined));
  for (let next = listNextVoters(plan, choices); next.length > 0; next = listNextVoters(plan, choices)) {
    for (const place of next) {
      choices[place] = answers[plan.order[place]!]! < 0 ? null : answers[plan.order[place]!];
    }
  }
  return choices;
}

function chooseCheapest(
  plans: readonly PlannedVote[],
  replayable: readonly { question: JudgedQuestion; odds: ReadonlyMap<number | undefined, number> }[],
  costs: readonly number[],
): PlannedVote {
  const total = sumWeights(replayable.map(({ question }) => question));
  const rated = plans.map((plan) => {
    let right = 0;
    let cost = 0;
    for (const { question, odds } of replayable) {
      const choices = replay(plan, question);
      right += question.weight * (odds.get(findWinner(plan, choices)) ?? 0);
      for (let place = 0; place < choices.length; place++) {
        if (choices[place] !== undefined) cost += question.weight * costs[plan.order[place]!]!;
      }
    }
    return { plan, right: right / total, cost };
  });
  const best = Math.max(...rated.map(({ right }) => right));
  return rated.filter(({ right }) => right >= best - lossMax).sort((a, b) => a.cost - b.cost)[0]!.plan;
}

/** Fits the probability of a right winner to the counts that the plan would have reached on the judged questions. */
function withConfidence(
  plan: PlannedVote,
  judged: readonly JudgedQuestion[],
  isProven: readonly boolean[],
): PlannedVote {
  const wins = Array<number>(judged[0]?.labelCount ?? 0).fill(0);
  const examples = judged.flatMap((question): Example[] => {
    if (question.isForeign) return [];
    const choices = replay(plan, question);
    const winner = findWinner(plan, choices);
    const support = plan.weights.reduce(
      (sum, weight, at) => (choices[at] === winner ? sum + weight : sum),
      0,
    );
    const score = question.scores[plan.order[choices.indexOf(winner)]!];
    if (winner === undefined || score === null || score === undefined) return [];
    const asked = plan.order.map((at, place) => (question.answers[at] === null ? undefined : choices[place]));
    if (wins.length > 0) wins[winner]! += question.weight;
    const features = [
      [0, 1],
      [1, support / weightUnit],
      [2, weighDoubt(plan.weights, asked, winner) / weightUnit],
      ...(wins.length > 0 ? [[3 + winner, 1] as const] : []),
    ] as const;
    const alternatives = [
      { features, mayBeRight: score >= 0.5 },
      { features: [], mayBeRight: score < 0.5 },
    ];
    return [{ weight: question.weight, alternatives }];
  });
  if (sumWeights(examples) < judgedMin) return plan;
  const [base, perSupport, perDissent, ...offsets] = fitLogit(examples, [
    { mean: -0.5, deviation: 2 },
    { mean: 0.5, deviation: 0.5, min: 0 },
    { mean: -0.5, deviation: 0.5 },
    ...wins.map(() => ({ mean: 0, deviation: 1.5 })),
  ]) as [number, number, number, ...number[]];
  const perLabel = offsets.map((offset, at) => (wins[at]! < labelWinsMin ? null : offset));
  return {
    ...plan,
    calibration: {
      base,
      perSupport,
      perDissent,
      ...(wins.length > 0 && { perLabel }),
      isProven: plan.order.map((at) => isProven[at]!),
    },
  };
}
