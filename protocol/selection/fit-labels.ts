/** Learns how often each label of a task is right, and which labels the voters confuse. */
import type { JudgedQuestion } from './candidate.ts';
import { type LabelWeights, weightUnit } from './count-vote.ts';
import { type Example, fitLogit, type Prior, predictLogit } from './fit-logit.ts';

/** With more labels, a few hundred known answers say nothing about their pairs. */
const pairedLabelsMax = 8;
/** How far, in log odds, a label's own weight and that of a pair of labels are expected to lie from 0. */
const deviations = { bias: 1, pair: 0.6 } as const;

export interface LabelFit {
  /** One weight for each voter, in log odds. */
  readonly weights: readonly number[];
  readonly labels: LabelWeights;
  /** The probability of each label, for each judged question. */
  readonly shares: readonly (readonly number[])[];
}

/** `priors` are those of the voters' weights. The answers of `judged` are positions of labels. */
export function fitLabels(
  judged: readonly JudgedQuestion[],
  labelCount: number,
  priors: readonly Prior[],
): LabelFit {
  const labels = [...Array(labelCount).keys()];
  const paired = labelCount <= pairedLabelsMax ? labels : [];
  const biasAt = (label: number) => priors.length + label;
  const pairAt = (stated: number, label: number) => biasAt(labelCount * (1 + stated) + label);
  const examples = judged.map(({ weight, answers, scores }): Example => {
    const right = answers.find((answer, at) => (scores[at] ?? 0) >= 0.5 && answer! >= 0);
    const alternatives = labels.map((label) => ({
      features: [
        [biasAt(label), 1] as const,
        ...answers.flatMap((answer, at) => (answer === label ? [[at, 1] as const] : [])),
        ...paired
          .map(
            (stated) =>
              [pairAt(stated, label), answers.filter((answer) => answer === stated).length] as const,
          )
          .filter(([, count]) => count > 0),
      ],
      mayBeRight:
        right === undefined
          ? answers.every((answer, at) => answer !== label || scores[at] === null)
          : label === right,
    }));
    // Contradictory ratings may rule out every label.
    const isPossible = alternatives.some(({ mayBeRight }) => mayBeRight);
    return {
      weight,
      alternatives: isPossible
        ? alternatives
        : alternatives.map((alternative) => ({ ...alternative, mayBeRight: true })),
    };
  });
  const fitted = fitLogit(examples, [
    ...priors,
    ...labels.map(() => ({ mean: 0, deviation: deviations.bias })),
    ...paired.flatMap(() => labels.map(() => ({ mean: 0, deviation: deviations.pair }))),
  ]);
  const read = (at: number) => Math.round(fitted[at]! * weightUnit);
  return {
    weights: fitted.slice(0, priors.length),
    labels: {
      bias: labels.map((label) => read(biasAt(label))),
      pairs: paired.map((stated) => labels.map((label) => read(pairAt(stated, label)))),
    },
    shares: examples.map(({ alternatives }) => predictLogit(alternatives, fitted)),
  };
}
