/** A weighted vote that asks its voters in turn, and stops as soon as the rest would hardly change the answer. */
import * as z from 'zod';
import { weightMax } from '../decisions/records.ts';

/** `bias` and `pairs` each have an entry for each label, in alphabetical order. */
const labelWeightsSchema = z.object({
  bias: z.array(z.int()).max(32),
  /** `pairs[a][b]` is added to the label b for each voter that chose a. */
  pairs: z.array(z.array(z.int()).max(32)).max(32),
});
export type LabelWeights = z.infer<typeof labelWeightsSchema>;

export const votePlanSchema = z.object({
  /** One weight for each voter, in the order in which they are asked. The certificate has the same numbers. */
  weights: z.array(z.int().min(1).max(weightMax)).max(32),
  /**
   * The vote stops when the lead exceeds this share of the weight that was not asked. With 1, the rest cannot change the
   * winner. Without it, every voter is asked.
   */
  caution: z.number().min(0).max(1).optional(),
  /** Label weights affect the winner, but not who is asked, on which all voters must agree. */
  labels: labelWeightsSchema.optional(),
  /** Turns a count into the log odds that its winner is right. Absent if there are too few known answers. */
  calibration: z
    .object({
      base: z.number(),
      perSupport: z.number(),
      perDissent: z.number(),
      /** Added for the winning label. `null` if it has won too seldom to say. */
      perLabel: z.array(z.number().nullable()).max(32).optional(),
      /** Whether each voter has a record. */
      isProven: z.array(z.boolean()).max(32),
    })
    .optional(),
});
export type VotePlan = z.infer<typeof votePlanSchema>;

/** A weight of this size is one unit of log odds. */
export const weightUnit = 100;

/** Each voter's answer, as a number that equal answers share, or its label's position. `null`: it gave none. `undefined`: it was not asked. */
export type Choices = readonly (number | null | undefined)[];

export interface VoteCount {
  /** The answer with the most weight. In a tie, the earlier voter's answer wins. */
  readonly winner: number | undefined;
  readonly support: number;
  /** The weight of the second answer. */
  readonly rival: number;
  /** The weight of all other answers. */
  readonly dissent: number;
}

export function countVote(weights: readonly number[], choices: Choices): VoteCount {
  let winner = undefined as number | undefined;
  let support = 0;
  let rival = 0;
  let total = 0;
  for (let at = 0; at < choices.length; at++) {
    const choice = choices[at];
    if (choice === null || choice === undefined || choices.indexOf(choice) < at) continue;
    let sum = 0;
    for (let other = at; other < choices.length; other++) {
      if (choices[other] === choice) sum += weights[other]!;
    }
    total += sum;
    if (sum > support) {
      rival = support;
      winner = choice;
      support = sum;
    } else {
      rival = Math.max(rival, sum);
    }
  }
  return { winner, support, rival, dissent: total - support };
}

/** The weight of an answer: the sum of its voters' weights, and of the learned weights for its label. */
export function weighAnswer({ weights, labels }: VotePlan, choices: Choices, answer: number): number {
  let sum = labels?.bias[answer] ?? 0;
  for (let at = 0; at < choices.length; at++) {
    const voterWeight = choices[at] === answer ? weights[at]! : 0;
    const pairWeight = labels?.pairs[choices[at] ?? -1]?.[answer] ?? 0;
    sum += voterWeight + pairWeight;
  }
  return sum;
}

/** The stated answer with the most weight. In a tie, the earlier voter's answer wins. */
export function findWinner(plan: VotePlan, choices: Choices): number | undefined {
  let winner = undefined as number | undefined;
  let most = -Infinity;
  for (const choice of choices) {
    if (choice === null || choice === undefined || choice === winner) continue;
    const weight = weighAnswer(plan, choices, choice);
    if (weight > most) {
      winner = choice;
      most = weight;
    }
  }
  return winner;
}

/** The voters to ask now, by position: the fewest whose agreement would end the vote. None if it is over. */
export function listNextVoters({ weights, caution }: VotePlan, choices: Choices): readonly number[] {
  if (caution === undefined) return [...weights.keys()].filter((at) => choices[at] === undefined);
  const { support, rival } = countVote(weights, choices);
  let lead = support - rival;
  let left = weights.reduce((sum, weight, at) => (choices[at] === undefined ? sum + weight : sum), 0);
  const next: number[] = [];
  for (let at = 0; at < weights.length && lead <= caution * left; at++) {
    if (choices[at] !== undefined) continue;
    next.push(at);
    lead += weights[at]!;
    left -= weights[at]!;
  }
  return next;
}

/** The weight of the asked voters that did not support the winner. Giving no answer is a sign of a hard question too. */
export function weighDoubt(weights: readonly number[], choices: Choices, winner: number): number {
  return weights.reduce(
    (sum, weight, at) => (choices[at] === undefined || choices[at] === winner ? sum : sum + weight),
    0,
  );
}

/** The probability that the winner is right, or `undefined` if the record of its supporters is too short to say. */
export function estimateConfidence(plan: VotePlan, choices: Choices): number | undefined {
  const { weights, calibration } = plan;
  const winner = findWinner(plan, choices);
  if (calibration === undefined || winner === undefined) return undefined;
  const { base, perSupport, perDissent, perLabel, isProven } = calibration;
  const ofLabel = perLabel === undefined ? 0 : perLabel[winner];
  const proven = weights.reduce(
    (sum, weight, at) => (choices[at] === winner && isProven[at] ? sum + weight : sum),
    0,
  );
  if (proven === 0 || typeof ofLabel !== 'number') return undefined;
  const doubt = weighDoubt(weights, choices, winner);
  return 1 / (1 + Math.exp(-base - ofLabel - (perSupport * proven + perDissent * doubt) / weightUnit));
}
